import type { StoreReport } from '@flotilla/client';
import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { SchedulerError } from '@flotilla/scheduler-client';
import { beforeEach, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';

const peers = [1, 2, 3].map((storeId) => metapb.Peer.create({ id: 10 + storeId, storeId }));
const region = metapb.Region.create({ id: 10, peers });

function reportsWithout(silentId = 0): StoreReport[] {
  return peers.map((peer) => {
    const store = metapb.Store.create({ id: peer.storeId, address: `n${peer.storeId}:1` });
    if (store.id === silentId) return { type: 'silent', store, reason: 'not here' };
    const role = peer === peers[0] ? flotillapb.RaftRole.Leader : flotillapb.RaftRole.Follower;
    const regions = [flotillapb.RegionStatus.create({ region, peer, role, leader: peers[0], term: 6 })];
    return { type: 'answered', store, status: flotillapb.StoreStatusResponse.create({ regions }) };
  });
}

let bench: CommandBench;
beforeEach(() => {
  bench = new CommandBench();
  bench.cluster.reports = reportsWithout();
  bench.cluster.memoryOperators.members = peers.map(({ storeId }) => {
    const member = schedulerpb.Member.create({ clientUrls: [`http://n${storeId}:1`] });
    return flotillapb.MemberInfo.create({ member, isVoter: true, isAlive: true });
  });
});

test('agrees to one node of three, and not to two', async () => {
  expect(await bench.run('store', 'safe-to-stop', '2')).toBe(0);
  expect(bench.terminal.output).toBe('store 2 can be stopped now; the cluster then tolerates no further loss\n');
  bench.clear();
  expect(await bench.run('store', 'safe-to-stop', '2', '3', '--json')).toBe(73);
  const reason =
    'region 10 needs 2 of its 3 voting replicas, and store 2 would be stopped, and store 3 would be stopped';
  expect(JSON.parse(bench.terminal.output)).toEqual({ stores: [2, 3], safe: false, reason });
});

test('refuses what is no store at once, also with --wait', async () => {
  expect(await bench.run('store', 'safe-to-stop', '2', 'x')).toBe(64);
  expect(await bench.run('store', 'safe-to-stop', '9', '--wait')).toBe(73);
  expect(bench.terminal.errors).toContain('there is no store 9; the cluster has 1, 2, 3');
});

test('waits through an election and a restart, and tells each obstacle once', async () => {
  const { cluster } = bench;
  cluster.reports = reportsWithout(3);
  cluster.memoryOperators.listSettings = () => Promise.reject(new SchedulerError('unavailable', 'nobody leads'));
  let pauses = 0;
  bench.onPause = () => {
    pauses += 1;
    cluster.memoryOperators.listSettings = async () => [];
    if (pauses === 4) cluster.reports = reportsWithout();
  };
  expect(await bench.run('store', 'safe-to-stop', '2', '--wait')).toBe(0);
  expect(bench.terminal.errors.trimEnd().split('\n')).toEqual([
    expect.stringMatching(/^waiting to stop store 2: .*nobody leads/),
    expect.stringMatching(/^waiting to stop store 2: .*store 3 does not answer$/),
  ]);
});

test('Ctrl-C ends the waiting', async () => {
  bench.onPause = () => bench.interrupt.abort();
  expect(await bench.run('store', 'safe-to-stop', '1', '2', '--wait')).toBe(130);
});

test('status tells the figure, and the nodes that must stay', async () => {
  await bench.run('status');
  expect(bench.terminal.output).toContain('tolerates the loss of any 1 node\n');
  bench.cluster.reports = reportsWithout(3);
  await bench.run('status');
  expect(bench.terminal.output).toMatch(
    /tolerates no loss: .*store 3 does not answer\nmust stay up: store 1, store 2\n/,
  );
});

test('takes the address of a node for its store', async () => {
  expect(await bench.run('store', 'safe-to-stop', 'n2:1', '2', '--json')).toBe(0);
  expect(JSON.parse(bench.terminal.output)).toEqual({ stores: [2], safe: true, toleratesThen: 0 });
  expect(await bench.run('store', 'safe-to-stop', 'n2:1', 'n3:1')).toBe(73);
  expect(await bench.run('store', 'safe-to-stop', 'n9:1', '--wait')).toBe(73);
  expect(bench.terminal.errors).toContain('there is no store n9:1; the cluster has n1:1, n2:1, n3:1');
});

test('status says how many hosts and zones can be lost, by the labels of nodes and those that were set', async () => {
  bench.cluster.reports = reportsWithout().map((report) => {
    return { ...report, store: { ...report.store, labels: `zone=north,host=db${report.store.id}` } };
  });
  const labels = [{ key: 'zone', value: 'south' }];
  bench.cluster.memoryOperators.stores = [
    flotillapb.StoreInfo.create({ store: metapb.Store.create({ id: 3 }), labels }),
  ];
  expect(await bench.run('status')).toBe(0);
  expect(bench.terminal.output).toContain('│ zone=south,host=db3 │');
  expect(bench.terminal.output).toContain(
    'hosts: any 1 of 3 can be lost\n' +
      'zones: none of 2 can be lost: region 10 needs 2 of its 3 voting replicas, and 2 of them are in zone north\n',
  );
});
