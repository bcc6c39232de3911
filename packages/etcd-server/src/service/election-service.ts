import { etcdserverpb, mvccpb, v3electionpb } from '@flotilla/protocol';
import { type Call, type CallStream, type ServedMethod, streamed, unary } from '@flotilla/rpc/server';
import { EtcdError, grpcCode } from '../etcd-error.ts';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { Contention, prefixRange } from './contention.ts';

const { Election } = v3electionpb;
const { TxnRequest, Compare, RequestOp, PutRequest, CompareCompareTarget: Target } = etcdserverpb;

/** etcd's service `Election`. */
export function createElectionService(context: ServiceContext): ServedMethod[] {
  const calls = new MachineCalls(context);
  const contention = new Contention(calls, context.machine);
  const proclaim = async (
    call: Call,
    leader: v3electionpb.LeaderKey,
    value: Uint8Array,
  ): Promise<etcdserverpb.ResponseHeader> => {
    const { key, rev: createRevision, lease } = leader;
    const txn = TxnRequest.create({
      compare: [Compare.create({ key, target: Target.CREATE, createRevision })],
      success: [RequestOp.create({ requestPut: PutRequest.create({ key, value, lease }) })],
    });
    const answer = await calls.command(call, { txn }, 'txn');
    if (!answer.succeeded) throw new EtcdError(grpcCode.unknown, 'election: not leader');
    return calls.headerOf(answer);
  };
  return [
    unary(Election.campaign, async ({ name, lease: wanted, value }, call) => {
      const place = await contention.enter(call, name, wanted, value);
      const { key, createRevision: rev, lease, existing } = place;
      const leader = { name, key, rev, lease };
      if (existing !== undefined && Buffer.compare(existing.value, value) !== 0) await proclaim(call, leader, value);
      return { header: await contention.awaitTurn(call, name, place), leader };
    }),
    unary(Election.proclaim, async ({ leader, value }, call) => {
      return { header: await proclaim(call, requireLeader(leader), value) };
    }),
    unary(Election.leader, async ({ name }, call) => {
      const answer = await contention.first(call, name);
      const [kv] = answer.kvs;
      if (kv === undefined) throw new EtcdError(grpcCode.unknown, 'election: no leader');
      return { header: calls.headerOf(answer), kv };
    }),
    unary(Election.resign, async ({ leader }, call) => {
      const { key, rev: createRevision } = requireLeader(leader);
      return { header: await contention.leave(call, { key, createRevision }) };
    }),
    streamed(Election.observe, async (stream) => {
      for await (const { name } of stream.requests) {
        const { accountChanges } = context;
        const refused = new AbortController();
        const check = () => contention.first(stream, name);
        const stopChecks = accountChanges.whileAllowed(stream, accountChanges.version, check, (why) =>
          refused.abort(why),
        );
        const signal = AbortSignal.any([stream.signal, refused.signal]);
        return observe({ ...stream, signal }, name, contention, calls).finally(() => {
          stopChecks();
          refused.signal.throwIfAborted();
        });
      }
    }),
  ];
}

function requireLeader(leader: v3electionpb.LeaderKey | undefined): v3electionpb.LeaderKey {
  if (leader === undefined) throw new EtcdError(grpcCode.unknown, '"leader" field must be provided');
  return leader;
}

/** Tells who leads, and each value that a leader proclaims, until the caller goes. */
async function observe(
  stream: CallStream<v3electionpb.LeaderRequest, v3electionpb.LeaderResponse>,
  name: Uint8Array,
  contention: Contention,
  calls: MachineCalls,
): Promise<void> {
  while (!stream.signal.aborted) {
    const answer = await contention.first(stream, name);
    const header = calls.headerOf(answer);
    const [leader] = answer.kvs;
    if (leader === undefined) {
      await contention.awaitChange(stream, prefixRange(name), header.revision + 1n, 'any');
      continue;
    }
    await stream.send({ header, kv: leader });
    for (let revision = header.revision; ;) {
      const event = await contention.awaitChange(stream, { key: leader.key, rangeEnd: none }, revision + 1n, 'any');
      if (event.type === mvccpb.EventEventType.DELETE || event.kv === undefined) break;
      revision = event.kv.modRevision;
      await stream.send({ header: { ...header, revision }, kv: event.kv });
    }
  }
}

const none = new Uint8Array(0);
