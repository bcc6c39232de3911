import { metapb } from '@flotilla/protocol';
import { silentLogger } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { SchedulerError } from '../src/scheduler-error.ts';
import { clusterVersionOf, reachableVersionOf, versionFieldsOf } from '../src/version/cluster-version.ts';
import { ClusterVersionTracker } from '../src/version/cluster-version-tracker.ts';
import { featureRefusal, refuseOlderCluster } from '../src/version/lagging-stores.ts';

/** What the stores of each kind say of themselves. */
const said = {
  '0.4': { hasCollections: true },
  '0.8': { binaryVersion: 8, readyVersion: 8 },
  '0.9': { binaryVersion: 9, readyVersion: 9 },
  unmarked: versionFieldsOf(6),
  marked: versionFieldsOf(7),
};
type Kind = keyof typeof said;

const storesOf = (...kinds: Kind[]) =>
  kinds.map((kind, place) => metapb.Store.create({ id: place + 1, address: `node${place + 1}`, ...said[kind] }));

test.for<[Kind[], number, number]>([
  [['0.9', 'unmarked'], 9, 9],
  [['0.9', 'marked'], 9, 9],
  [['marked', 'unmarked'], 9, 10],
  [['marked', 'marked'], 10, 10],
])('a cluster of %j has version %i, and can reach %i', ([kinds, version, reachable]) => {
  const removed = metapb.Store.create({ id: 9, state: metapb.StoreState.Tombstone });
  const stores = [...storesOf(...kinds), removed];
  expect(clusterVersionOf(stores)).toBe(version);
  expect(reachableVersionOf(stores)).toBe(reachable);
});

test('a refusal names the older nodes alone', () => {
  const refusal = featureRefusal('indexRows', storesOf('unmarked', '0.9', 'marked'));
  expect(refusal).toMatch(/ need release 0\.10 .* older nodes: store 2 at node2$/);
});

test('a refusal says when only the mark of a directory is missing', () => {
  expect(featureRefusal('indexRows', storesOf('marked', 'unmarked'))).toContain(
    'All nodes are upgraded, and the cluster waits for store 2 at node2 to',
  );
});

test('a cluster with nodes before 0.9 is refused, unless the only one is the node that asks', async () => {
  const clusterOf = (...kinds: Kind[]) => ({ getAllStores: async () => storesOf(...kinds) });
  await expect(refuseOlderCluster(clusterOf('0.8', '0.9', '0.4'))).rejects.toMatchObject({
    code: 'unsupported',
    message: expect.stringMatching(
      /release 0\.8 and 0\.4 or earlier \(store 1 at node1, store 3 at node3\); .* 0\.9 first/,
    ),
  });
  await refuseOlderCluster(clusterOf('0.8', '0.9'), undefined, 1);
  await refuseOlderCluster(clusterOf('0.9', 'marked'));
  await refuseOlderCluster({ getAllStores: () => Promise.reject(new SchedulerError('notBootstrapped', 'not yet')) });
});

test('a tracker asks once a second until a feature is allowed, and then asks no more', async () => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const getAllStores = vi.fn(async () => storesOf('0.9'));
  const tracker = new ClusterVersionTracker({ getAllStores }, { clock, logger: silentLogger });
  await expect(tracker.require('indexRows')).rejects.toMatchObject({ code: 'unsupported' });
  getAllStores.mockResolvedValue(storesOf('marked'));
  expect([tracker.allows('indexRows'), getAllStores.mock.calls.length]).toEqual([false, 1]);
  nowMs = 1_000;
  expect([tracker.allows('indexRows'), getAllStores.mock.calls.length]).toEqual([false, 2]);
  await tracker.require('indexRows');
  nowMs = 2_000;
  expect([tracker.allows('indexRows'), getAllStores.mock.calls.length]).toEqual([true, 2]);
});
