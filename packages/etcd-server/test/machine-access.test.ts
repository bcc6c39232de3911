import { createMachineClient } from '@flotilla/client';
import { createCoordinationMachine, machineRange } from '@flotilla/coordination/machine';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { MachineAccess } from '../src/machine/machine-access.ts';
import { decodeAnswer } from '../src/machine/machine-answer.ts';

const { Command, Query } = coordinationpb;
const put = Command.encode(Command.create({ put: etcdserverpb.PutRequest.create({ key: Buffer.from('key') }) }));
const usage = Query.encode(Query.create({ administration: {} }));

async function awaitLeader(cluster: TestCluster) {
  const regionId = cluster.scheduler.mustRegion(machineRange.start).id;
  await cluster.until('a leader', () => cluster.leader(regionId) !== undefined);
  return cluster.leader(regionId)!;
}

function accessAt(cluster: TestCluster, node: TestNode) {
  const options = cluster.transactionClientOptions(`etcd ${node.storeId}`);
  const client = createMachineClient({ ...options, key: machineRange.start, config: {} });
  const access = new MachineAccess({ store: node.store!, keys: machineRange, runtime: options.runtime, client });
  onTestFinished(() => access.close());
  return access;
}

/** Starts a follower again that has missed the put of revision 2, and that hears nothing of the others yet. */
async function restartBehind(cluster: TestCluster) {
  const leader = await awaitLeader(cluster);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await cluster.sleep(1_000);
  await cluster.stop(follower);
  await cluster.run(accessAt(cluster, leader).write(put));
  cluster.network.partition([cluster.nodes.filter((node) => node !== follower).map(({ storeId }) => storeId)]);
  await cluster.restart(follower);
  return accessAt(cluster, follower);
}

const revisionOf = (answer: Uint8Array | undefined) => decodeAnswer(answer!).administration?.header?.revision;
const reads = ['readLastKnown', 'readBeforeDump'] as const;

test.for(reads)('%s of a member that has just started waits for what the member has missed', async (read) => {
  await using cluster = await TestCluster.start(3, { machines: [createCoordinationMachine()] });
  const access = await restartBehind(cluster);
  const reading = access[read](usage);
  await cluster.sleep(500);
  cluster.network.heal();
  expect(revisionOf(await cluster.run(reading))).toBe(2n);
  expect(revisionOf(await cluster.run(access.readHere(usage)))).toBe(2n);
});

test.for(reads)(
  '%s of a member that stays without a leader tells what the member has, and waits only once',
  async (read) => {
    await using cluster = await TestCluster.start(3, { machines: [createCoordinationMachine()] });
    const access = await restartBehind(cluster);
    expect(revisionOf(await cluster.run(access[read](usage), 4_000))).toBe(1n);
    expect(revisionOf(await cluster.run(access[read](usage), 100))).toBe(1n);
  },
);

test('a leader that has given up a write for want of a quorum refuses the next at once, until it knows a leader', async () => {
  await using cluster = await TestCluster.start(3, { machines: [createCoordinationMachine()] });
  const node = await awaitLeader(cluster);
  const access = accessAt(cluster, node);
  await cluster.run(access.write(put));

  cluster.network.partition([cluster.nodes.filter((other) => other !== node).map(({ storeId }) => storeId)]);
  await expect(cluster.run(access.write(put))).rejects.toThrow('request timed out');
  await expect(cluster.run(access.write(put))).rejects.toThrow('no leader');

  cluster.network.heal();
  await cluster.until('a leader is known', () => !access.replica.isLeaderless);
  await cluster.run(access.write(put));
});
