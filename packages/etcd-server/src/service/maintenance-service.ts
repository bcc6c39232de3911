import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { etcdserverpb, metapb } from '@flotilla/protocol';
import { type Call, type CallStream, type ServedMethod, streamed, unary } from '@flotilla/rpc/server';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import type { DatabaseSpace } from '../database-space.ts';
import { EtcdError, etcdError, grpcCode } from '../etcd-error.ts';
import { clusterVersionOf } from '../etcd-version.ts';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { readDump } from '../machine/machine-dump.ts';
import { alarmNameOf, readMemberState } from '../machine/member-state.ts';
import { writeSnapshot } from '../snapshot/write-snapshot.ts';
import { hashHistory } from './history-hash.ts';

const { Maintenance } = etcdserverpb;

/** The size of a snapshot chunk. Source: etcd. */
const blobBytes = 32 * 1024;
/** How long leadership may take to pass to another store. */
const transferTimeoutMs = 7_000;
/** How long `Defragment` waits for compacted history to be deleted, before it compacts what has been. */
const purgeTimeoutMs = 60_000;

/** The dependencies of the service, beside the machine. */
export interface MaintenanceOptions {
  readonly runtime: Runtime;
  /** Where a snapshot is put together. */
  readonly scratchDirectory: string;
  /** The version of etcd that the server reports. */
  readonly version: string;
  readonly space: () => Promise<DatabaseSpace>;
  /** Gives the space of deleted records back to the file system. */
  readonly compactDatabase?: ((signal: AbortSignal) => Promise<void>) | undefined;
  /** The store that leads the machine's region, for a store that has no replica of it. */
  readonly findLeader: (signal: AbortSignal) => Promise<number | undefined>;
  readonly isLearner: () => boolean;
}

/** etcd's service `Maintenance`. */
export function createMaintenanceService(context: ServiceContext, options: MaintenanceOptions): ServedMethod[] {
  const calls = new MachineCalls(context);
  const { machine, headers } = context;
  // These calls concern this member's own replica, and a rescue begins with them when the majority is lost.
  const administer = (call: Call, who: 'survivor' | 'dumper' = 'survivor') =>
    calls.query(call, { administration: {} }, 'administration', who);
  return [
    unary(Maintenance.status, (_request, call) => readStatus(context, options, call.signal)),
    unary(Maintenance.downgrade, async (request, call) => {
      await administer(call);
      throw refusalOfDowngrade(request, options.version);
    }),
    unary(Maintenance.alarm, async (request, call) => {
      const isQuestion = request.action === etcdserverpb.AlarmRequestAlarmAction.GET;
      const answer = isQuestion
        ? await calls.query(call, { alarm: request }, 'alarm')
        : await calls.command(call, { alarm: request }, 'alarm');
      return etcdserverpb.AlarmResponse.create({ alarms: answer.alarms });
    }),
    unary(Maintenance.defragment, async (_request, call) => {
      // `Compact` is answered before the records of the history are deleted, and operators defragment right after it.
      const plan = { policy: retryPolicies.change, signal: call.signal, timeoutMs: purgeTimeoutMs };
      await poll(options.runtime, plan, async () => (await administer(call)).isPurging !== true);
      await options.compactDatabase?.(call.signal).catch((cause: unknown) => {
        throw (cause as { readonly code?: unknown }).code === 'diskFull' ? etcdError('noSpace', { cause }) : cause;
      });
      return etcdserverpb.DefragmentResponse.create();
    }),
    unary(Maintenance.hash, async (_request, call) => {
      const answer = await administer(call, 'dumper');
      const revision = answer.header?.revision ?? 0n;
      const hash = await hashHistory(readDump(machine, call.signal), {
        revision,
        compactRevision: answer.compactRevision,
      });
      return { header: calls.headerOf(answer), hash };
    }),
    unary(Maintenance.hashKV, async (request, call) => {
      const answer = await administer(call, 'dumper');
      const header = calls.headerOf(answer);
      const { compactRevision } = answer;
      const revision = request.revision === 0n ? header.revision : request.revision;
      if (revision > header.revision) throw etcdError('futureRevision');
      if (revision < compactRevision) throw etcdError('compacted');
      const hash = await hashHistory(readDump(machine, call.signal), { revision, compactRevision });
      return { header, hash, compactRevision, hashRevision: revision };
    }),
    unary(Maintenance.moveLeader, async ({ targetID }, call) => {
      await moveLeader(context, targetID, call, options.runtime);
      return { header: headers.of() };
    }),
    streamed(Maintenance.snapshot, async (stream) => {
      for await (const _request of stream.requests) {
        await administer(stream, 'dumper');
        return sendSnapshot(stream, context, options);
      }
    }),
  ];
}

async function readStatus(
  { machine, headers }: ServiceContext,
  { findLeader, isLearner, space, version }: MaintenanceOptions,
  signal: AbortSignal,
): Promise<etcdserverpb.StatusResponse> {
  // The status of a member without a leader is the one that operators need most.
  const consistency = machine.replica.isLeaderless ? 'serializable' : 'linearizable';
  const [{ revision, alarms }, { total, inUse, quota }] = await Promise.all([
    readMemberState(machine, consistency, signal),
    space(),
  ]);
  const region = machine.replica.refresh();
  const leader = region === undefined ? await findLeader(signal) : region.leader?.storeId;
  return etcdserverpb.StatusResponse.create({
    header: headers.of(revision),
    version,
    storageVersion: clusterVersionOf(version),
    dbSize: BigInt(total),
    dbSizeInUse: BigInt(inUse),
    dbSizeQuota: BigInt(quota),
    leader: BigInt(leader ?? 0),
    raftIndex: BigInt(region?.lastIndex ?? 0),
    raftAppliedIndex: BigInt(region?.appliedIndex ?? 0),
    raftTerm: BigInt(region?.term ?? 0),
    isLearner: isLearner(),
    errors: [
      ...(leader === undefined ? [etcdError('noLeader').message] : []),
      ...alarms.map((alarm) => `memberID:${alarm.memberID} alarm:${alarmNameOf(alarm)} `),
    ],
    downgradeInfo: { enabled: false, targetVersion: '' },
  });
}

/** A downgrade prepares the data directory for the etcd before, which can never open a node's. What etcd refuses is refused in its words. */
function refusalOfDowngrade({ action, version }: etcdserverpb.DowngradeRequest, ownVersion: string): EtcdError {
  if (action === etcdserverpb.DowngradeRequestDowngradeAction.CANCEL) return etcdError('noDowngrade');
  if (!/^\d+\.\d+(\.\d+)?$/.test(version)) return etcdError('downgradeVersionMalformed');
  const [major, minor = 0] = ownVersion.split('.').map(Number);
  if (clusterVersionOf(version) !== `${major}.${minor - 1}.0`) return etcdError('downgradeVersionInvalid');
  const advice = 'restore a snapshot into that etcd, or start the nodes with --etcd-version to report its version';
  return new EtcdError(grpcCode.failedPrecondition, `flotilla: no etcd can open a node's data directory: ${advice}`);
}

/** Hands leadership of the machine's region to another store. Asked of the leader alone, as in etcd. */
async function moveLeader(
  { machine }: ServiceContext,
  targetId: bigint,
  call: Call,
  { clock, timers }: Runtime,
): Promise<void> {
  const region = machine.replica.refresh();
  if (!machine.replica.isLeader) throw etcdError('notLeader');
  const peer = region?.region?.peers.find(({ storeId }) => BigInt(storeId) === targetId);
  if (peer === undefined || peer.role === metapb.PeerRole.Learner) throw etcdError('badLeaderTransferee');
  const plan = { policy: retryPolicies.change, signal: call.signal, timeoutMs: transferTimeoutMs };
  const hasMoved = await poll({ clock, timers }, plan, async () => {
    if (machine.replica.refresh()?.leader?.storeId === peer.storeId) return true;
    if (machine.replica.isLeader) await machine.replica.transferLeader(peer);
    return false;
  });
  if (hasMoved === undefined) throw etcdError('timeout');
}

/** Sends the database in pieces, and its SHA-256 behind it. */
async function sendSnapshot(
  stream: CallStream<etcdserverpb.SnapshotRequest, etcdserverpb.SnapshotResponse>,
  { machine }: ServiceContext,
  { scratchDirectory, runtime }: MaintenanceOptions,
): Promise<void> {
  const path = join(scratchDirectory, `etcd-snapshot-${runtime.random.integer(0, 2 ** 48)}`);
  const { file, bytes } = await writeSnapshot(readDump(machine, stream.signal), path);
  const hash = createHash('sha256');
  const { create } = etcdserverpb.SnapshotResponse;
  try {
    for (let position = 0; position < bytes && !stream.signal.aborted; position += blobBytes) {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(blobBytes), 0, blobBytes, position);
      const blob = buffer.subarray(0, bytesRead);
      hash.update(blob);
      await stream.send(create({ remainingBytes: BigInt(bytes - position - bytesRead), blob }));
    }
    await stream.send(create({ blob: hash.digest() }));
  } finally {
    await file.close();
  }
}
