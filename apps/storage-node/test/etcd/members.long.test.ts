import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { flotillapb, metapb, raft_cmdpb, schedulerpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { eventually, until } from '../../../../packages/test-harness/test/until.ts';
import { testStorageNodeConfig } from '../../src/config.ts';
import { startStorageNode } from '../../src/start-storage-node.ts';
import type { StorageNode } from '../../src/storage-node.ts';

interface Member {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: true;
}

interface Answer {
  readonly member: Member;
  readonly members: readonly Member[];
  readonly message?: string;
}

const page = (node: StorageNode, path: string) => fetch(`http://${node.addresses.grpc}${path}`);

async function call(node: StorageNode, route: string, body = {}): Promise<Answer> {
  const request = { method: 'POST', body: JSON.stringify(body) };
  return (await fetch(`http://${node.addresses.grpc}/v3/${route}`, request)).json() as Promise<Answer>;
}

/** The stores that vote in each region, after the latest change that any of the nodes has applied. */
function votersAt(...nodes: readonly StorageNode[]): Set<string> {
  const isVoter = ({ role }: metapb.Peer) => role === metapb.PeerRole.Voter;
  const storeIdsOf = (peers: readonly metapb.Peer[] = []) => peers.filter(isVoter).map(({ storeId }) => storeId);
  const regions = nodes.flatMap(({ store }) => store.status().flatMap(({ region }) => region ?? []));
  regions.sort((a, b) => (a.regionEpoch?.confVer ?? 0) - (b.regionEpoch?.confVer ?? 0));
  const latest = new Map(regions.map(({ id, peers }) => [id, peers] as const));
  return new Set([...latest.values()].map((peers) => String(storeIdsOf(peers).sort((a, b) => a - b))));
}

/** Repeats what a region's new leader reports of a store that has not answered yet. */
function reportAsUnheard(storeId: number, ...nodes: readonly StorageNode[]): Disposable {
  return setInterval(() => {
    for (const { clientParts, clusterId, store } of nodes) {
      for (const { peer, region, role, term } of store.status()) {
        if (region === undefined || role !== flotillapb.RaftRole.Leader) continue;
        const pendingPeers = region.peers.filter((each) => each.storeId === storeId);
        const report = {
          header: { clusterId },
          region,
          leader: peer,
          term,
          pendingPeers,
          unheardPeerIds: pendingPeers.map(({ id }) => id),
        };
        clientParts.schedulerClient.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create(report));
      }
    }
  }, 10);
}

test("etcd's runbooks replace a dead member by way of a learner, and remove the leader", async () => {
  const root = await mkdtemp(join(tmpdir(), 'flotilla-etcd-members-'));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const nodes: StorageNode[] = [];
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    await rm(root, { recursive: true, force: true });
  });
  const start = async (etcdName: string, more = {}): Promise<StorageNode> => {
    const own = { dataDir: join(root, String(nodes.length)), etcdName, maxPeerCount: 1, shutdownTimeoutMs: 0 };
    const config = { ...testStorageNodeConfig, ...own, join: nodes[0]?.addresses.grpc, ...more };
    const node = await startStorageNode(config, runtime, { holdsAllData: true, withoutSchedulerPort: true });
    nodes.push(node);
    await until(async () => (await page(node, '/health')).ok);
    return node;
  };
  const [a, b, lost] = [await start('a'), await start('b'), await start('c')];
  // A member is healthy once the regions' leaders have applied its votes. Its own replicas may do so later.
  const founders = new Set([String([a.storeId, b.storeId, lost.storeId])]);
  expect(votersAt(a, b, lost)).toEqual(founders);
  await eventually(() => expect(votersAt(lost)).toEqual(founders));

  const listen = lost.addresses.grpc;
  await lost.close();
  expect((await call(a, 'cluster/member/remove', { ID: b.storeId })).message).toBe('etcdserver: unhealthy cluster');
  expect((await call(a, 'cluster/member/remove', { ID: lost.storeId })).members).toHaveLength(2);

  const { ID } = (await call(b, 'cluster/member/add', { peerURLs: [`http://${listen}`], isLearner: true })).member;
  expect((await call(a, 'cluster/member/promote', { ID })).message).toContain('in sync with leader');
  const c = await start('c', { listen });
  expect(await call(c, 'maintenance/status')).toMatchObject({ header: { member_id: ID }, isLearner: true });
  expect(await (await page(c, '/readyz')).text()).toContain('[-]non_learner failed');
  expect(votersAt(a, b, c)).toEqual(new Set([String([a.storeId, b.storeId])]));
  await eventually(() => expect(votersAt(c)).toEqual(votersAt(a, b)));

  // A change of leader makes the learner neither unhealthy nor unfit for a promotion.
  await until(async () => {
    const roster = await a.clientParts.schedulerClient.roster?.({});
    return roster?.members.some(({ hasData, isLearner }) => isLearner && hasData);
  });
  using reports = reportAsUnheard(c.storeId, a, b);
  expect(await (await page(c, '/health')).json()).toEqual({ health: 'true', reason: '' });
  const promotion = call(a, 'cluster/member/promote', { ID });
  await until(async () => {
    const roster = await a.clientParts.schedulerClient.roster?.({});
    return roster?.members.every(({ isLearner }) => !isLearner);
  });
  reports[Symbol.dispose]();
  const promoted = await promotion;
  expect(promoted.message).toBeUndefined();
  expect(promoted.members.filter(({ isLearner }) => isLearner)).toEqual([]);
  await until(async () => (await page(c, '/readyz')).ok);

  // The first node leads the scheduler, and answers the call that removes it.
  expect((await call(a, 'cluster/member/remove', { ID: a.storeId })).members).toHaveLength(2);
  expect(await a.failed).toMatchObject({ code: 'storeRemoved' });
  // Its port stays open until it is closed, as that of an embedded node does. Callers must not wait for it.
  const refused = await a.store.execute(raft_cmdpb.RaftCmdRequest.create());
  expect(refused.response.header?.error?.regionNotFound).toBeDefined();
  expect(await call(c, 'kv/put', { key: 'YQ==' })).toHaveProperty('header');

  await call(c, 'cluster/member/list');
  await b.close();
  expect((await call(c, 'cluster/member/list')).members).toMatchObject([{ name: 'b' }, { name: 'c', ID }]);
});
