import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { Connection, type StatusError } from '@flotilla/rpc';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import type { Invitation, SchedulerMember } from '@flotilla/scheduler';
import { GrpcSchedulerClient, OperatorClient } from '@flotilla/scheduler-client';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { MemberRaft } from '../../scheduler/src/member/member-raft.ts';
import { eventually } from '../../test-harness/test/until.ts';
import { startGrpcServer } from '../src/grpc-server.ts';
import { SchedulerHost } from '../src/scheduler/scheduler-host.ts';
import { testServerConfig } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
const context = {
  logger: silentLogger,
  maxRequestBytes: 65_536,
  nowMs: () => runtime.clock.monotonicMs(),
  observe: () => {},
};

/** A process with a member, as it would run alone. */
interface Process {
  readonly address: string;
  readonly host: SchedulerHost;
  readonly member: SchedulerMember;
  close(): Promise<unknown>;
}

const closing: { close(): Promise<unknown> }[] = [];

afterEach(async () => {
  await Promise.all(closing.splice(0).map((each) => each.close()));
});

async function start(invite?: (address: string) => Promise<Invitation>): Promise<Process> {
  const host = new SchedulerHost(context);
  const { services } = host;
  const server = await startGrpcServer({ services, listen: '127.0.0.1:0', config: testServerConfig, runtime });
  const address = `127.0.0.1:${server.address.port}`;
  const engine = new MemoryEngine(new MemoryDisk());
  const member = await host.open({ engine, runtime, name: address, address, invitation: await invite?.(address) });
  const close = () => Promise.all([server.close(), host.close()]);
  closing.push({ close });
  return { address, host, member, close };
}

async function startThree(): Promise<{ readonly processes: Process[]; readonly people: OperatorClient }> {
  const first = await start();
  const people = await OperatorClient.connect({ endpoints: [first.address], runtime });
  closing.push(people);
  const invite = async (address: string): Promise<Invitation> => {
    const { memberId, members } = await people.addMember({ name: address, address });
    return { clusterId: people.clusterId, memberId, members };
  };
  const processes = [first, await start(invite), await start(invite)];
  // Learners are listed as voters from the start of their joint configuration, in which the leader has no lease and delays a hand-over.
  await eventually(async () => {
    expect((await people.listMembers()).filter(({ isVoter, mayLackChange }) => !isVoter || mayLackChange)).toEqual([]);
  });
  return { processes, people };
}

function leaderOf(processes: readonly Process[]): Process {
  return processes.find(({ member }) => member.core !== undefined) as Process;
}

describe('members of a scheduler', () => {
  test('answer through whichever is asked, and go on when the leading one is lost', async () => {
    const { processes, people } = await startThree();
    const follower = processes.find(({ member }) => member.core === undefined) as Process;
    const client = await GrpcSchedulerClient.connect({ endpoints: [follower.address], runtime });
    closing.push(client);
    expect(await client.bootstrap(metapb.Store.create({ id: 1000 }), firstRegion)).toBe('bootstrapped');
    const before = await client.allocateTimestamps(1);
    const id = await client.allocId();

    const lost = leaderOf(processes);
    await lost.close();
    const after = await client.allocateTimestamps(1);
    expect(after.physical).toBeGreaterThanOrEqual(before.physical);
    expect(await client.allocId()).toBeGreaterThan(id);
    expect((await client.getRegion(Buffer.from('any')))?.region.id).toBe(1001);

    await eventually(async () => {
      const gone = (await people.listMembers()).find(({ member }) => member?.memberId === lost.member.memberId);
      expect(gone?.isAlive).toBe(false);
    });
    await people.removeMember(lost.member.memberId);
    expect(await people.listMembers()).toHaveLength(2);
  });

  test('answer each call during a hand-over with the new leader, or with its address', async () => {
    const { processes, people } = await startThree();
    const former = leaderOf(processes);
    const before = await former.member.core!.timestamps.allocate();
    const request = { header: { clusterId: people.clusterId }, count: 1 };
    const patience = { connectTimeoutMs: 60_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
    const [atFormer, ...atOthers] = [former, ...processes.filter((each) => each !== former)].map(
      ({ address }) => new Connection({ address, clusterId: undefined, ...patience, runtime }),
    );
    for (const connection of [atFormer!, ...atOthers]) {
      onTestFinished(() => connection.close());
      await connection.call(schedulerpb.Scheduler.getMembers, schedulerpb.GetMembersRequest.create(), {});
    }
    const handingOver = former.member.handOver();
    const refused = await atFormer!.call(schedulerpb.Scheduler.allocTimestamps, request, {});
    const hint = (refused as { cause: StatusError }).cause.trailers?.['flotilla-scheduler-leader'];
    const atHeir = atOthers.find(({ address }) => address === hint);
    const served = await atHeir?.call(schedulerpb.Scheduler.allocTimestamps, request, {});
    expect(served?.type === 'answered' && served.response.timestamp?.physical).toBeGreaterThan(before.physical);
    await handingOver;
    expect(former.member.leader?.memberId).toBe(leaderOf(processes).member.memberId);
  });

  test('are found through a process whose member was removed', async () => {
    const { processes, people } = await startThree();
    const removed = processes.find(({ member }) => member.core === undefined) as Process;
    const staying = processes.filter((process) => process !== removed);
    removed.host.askElsewhere = async () => leaderOf(staying).member;
    await people.removeMember(removed.member.memberId);
    await eventually(async () => expect(await removed.host.checkMembers()).toBeDefined());
    const client = await GrpcSchedulerClient.connect({ endpoints: [removed.address], runtime });
    closing.push(client);
    expect(client.endpoints[0]).toBe(leaderOf(staying).address);
  });

  test('are not waited for by a process that runs none, when it refuses a call', async () => {
    const host = new SchedulerHost(context);
    host.askElsewhere = () => new Promise(() => {});
    const { services } = host;
    const server = await startGrpcServer({ services, listen: '127.0.0.1:0', config: testServerConfig, runtime });
    closing.push(server);
    const patience = { connectTimeoutMs: 60_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
    const address = `127.0.0.1:${server.address.port}`;
    const connection = new Connection({ address, clusterId: undefined, ...patience, runtime });
    onTestFinished(() => connection.close());
    const outcome = await connection.call(schedulerpb.Scheduler.getStore, schedulerpb.GetStoreRequest.create(), {});
    expect(outcome).toMatchObject({ cause: { details: 'no member of the scheduler leads at this moment' } });
  });

  test('are found through a process that runs none', async () => {
    const first = await start();
    await first.member.whenLeading();
    const host = new SchedulerHost(context);
    host.askElsewhere = async () => first.member;
    const { services } = host;
    const server = await startGrpcServer({ services, listen: '127.0.0.1:0', config: testServerConfig, runtime });
    closing.push(server);
    const client = await GrpcSchedulerClient.connect({ endpoints: [`127.0.0.1:${server.address.port}`], runtime });
    closing.push(client);
    expect(await client.allocId()).toBeGreaterThan(0);
    expect((await client.allocateTimestamps(2)).logical).toBeGreaterThan(0);
  });
});

const firstRegion = metapb.Region.create({
  id: 1001,
  regionEpoch: { confVer: 1, version: 1 },
  peers: [metapb.Peer.create({ id: 1002, storeId: 1000 })],
});

test('a process that comes back at once with an empty disk takes the place of its former member', async () => {
  const { processes } = await startThree();
  const lost = processes.find(({ member }) => member.core === undefined) as Process;
  await lost.close();
  const invitation = await SchedulerHost.requestPlace(
    { name: 'again', address: lost.address, ifNeeded: true },
    { endpoints: [leaderOf(processes).address], runtime, signal: new AbortController().signal },
  );
  const ids = invitation?.members.map(({ memberId }) => memberId);
  expect(ids).toHaveLength(3);
  expect(ids).not.toContain(lost.member.memberId);
});

describe('a leader whose lease has lapsed', () => {
  /** A sole member, which is all that its clients know. Its check of the lease fails as often as `lapse` says. */
  async function startUnsure() {
    const { address, member } = await start();
    await member.whenLeading();
    const options = { endpoints: [address], runtime, config: { backoffMaxMs: 50 } };
    const [client, people] = [await GrpcSchedulerClient.connect(options), await OperatorClient.connect(options)];
    closing.push(client, people);
    await client.bootstrap(metapb.Store.create({ id: 1000 }), firstRegion);
    const check = vi.spyOn(MemberRaft.prototype, 'isLeading');
    onTestFinished(() => check.mockRestore());
    const lapse = (times: number): void => {
      for (let count = 0; count < times; count += 1) check.mockReturnValueOnce(false);
    };
    return { client, people, lapse };
  }

  test('is waited for by a client that knows no other member', async () => {
    const { client, lapse } = await startUnsure();
    lapse(8);
    expect((await client.allocateTimestamps(1)).physical).toBeGreaterThan(0);
  });

  test('takes an order once it is sure again, and only once', async () => {
    const { client, people, lapse } = await startUnsure();
    const heartbeat = { region: firstRegion, leader: firstRegion.peers[0], term: 1 };
    client.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create(heartbeat));
    await eventually(async () => expect((await people.getRegion(1001)).leader?.id).toBe(1002));
    lapse(2);
    const { id } = await people.order(1001, { type: flotillapb.OrderType.SplitRegion, keys: [Buffer.from('m')] });
    expect((await people.listOperators()).map((operator) => operator.id)).toEqual([id]);
  });
});
