import { metapb } from '@flotilla/protocol';
import { silentLogger } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import {
  clusterVersionOf,
  currentVersion,
  reachableVersionOf,
  type VersionFields,
  versionFieldsOf,
} from '../src/version/cluster-version.ts';
import { ClusterVersionTracker } from '../src/version/cluster-version-tracker.ts';
import { featureRefusal } from '../src/version/lagging-stores.ts';
import { withConfirmedVersion } from '../src/version/recorded-version.ts';

/** What the stores of each kind say of themselves. */
const said = {
  '0.2': metapb.Store.create(),
  '0.3': metapb.Store.create({ hasCollections: true }),
  '0.4': metapb.Store.create({ hasCollections: true, hasIndexes: true, hasHistoryFamily: true }),
  unmarked: versionFieldsOf(4),
  marked: versionFieldsOf(5),
} satisfies Record<string, VersionFields>;
type Kind = keyof typeof said;

const storesOf = (...kinds: Kind[]) =>
  kinds.map((kind, place) => metapb.Store.create({ id: place + 1, address: `node${place + 1}`, ...said[kind] }));

test.for<[Kind[], number, number]>([
  [['0.2', 'marked'], 2, 2],
  [['0.3', 'unmarked'], 3, 3],
  [['0.4', 'unmarked'], 3, 4],
  [['marked', 'unmarked'], 3, currentVersion],
  [['0.4', 'marked'], 4, 4],
  [['marked', 'marked'], currentVersion, currentVersion],
])('a cluster of %j has version %i, and can reach %i', ([kinds, version, reachable]) => {
  const removed = metapb.Store.create({ id: 9, state: metapb.StoreState.Tombstone });
  const stores = [...storesOf(...kinds), removed];
  expect(clusterVersionOf(stores)).toBe(version);
  expect(reachableVersionOf(stores)).toBe(reachable);
});

test('earlier releases find their flags, and see the new format only on a marked directory', () => {
  expect(said.marked).toMatchObject(said['0.4']);
  expect(said.unmarked).toMatchObject({ hasCollections: true, hasIndexes: false, hasHistoryFamily: false });
});

test('a refusal names the older nodes alone', () => {
  const stores = storesOf('unmarked', '0.3', 'marked').map((store) => withConfirmedVersion(store, store));
  expect(featureRefusal('indexes', stores)).toMatch(/^indexes need release 0\.4 .* older nodes: store 2 at node2$/);
});

test('a refusal names no node while an earlier scheduler drops the versions', () => {
  const refusal = featureRefusal('indexes', storesOf('0.3', '0.3', '0.3'));
  expect(refusal).toContain('does not tell which nodes are upgraded');
  expect(refusal).not.toMatch(/node\d/);
});

test('a refusal does not call a node older whose record an earlier scheduler has written', () => {
  const heard = [said.unmarked, undefined, said.unmarked];
  const stores = storesOf('unmarked', '0.3', '0.3').map((store, place) => withConfirmedVersion(store, heard[place]));
  const refusal = featureRefusal('indexes', stores);
  expect(refusal).toContain('The release of store 2 at node2, store 3 at node3 is unknown');
  expect(refusal).not.toContain('older');
});

test('a refusal says when only the mark of a directory is missing', () => {
  expect(featureRefusal('indexes', storesOf('marked', 'unmarked'))).toContain(
    'All nodes are upgraded, and the cluster waits for store 2 at node2 to',
  );
});

test('a tracker asks once a second until a feature is allowed, and never takes it back', async () => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const getAllStores = vi.fn(async () => storesOf('0.3'));
  const tracker = new ClusterVersionTracker({ getAllStores }, { clock, logger: silentLogger });
  await tracker.refresh('wideCommits');
  getAllStores.mockResolvedValue(storesOf('marked'));
  await tracker.refresh('wideCommits');
  expect(tracker.allows('wideCommits')).toBe(false);
  nowMs = 1_000;
  await tracker.refresh('wideCommits');
  expect(tracker.allows('wideCommits')).toBe(true);
  getAllStores.mockResolvedValue(storesOf('0.3'));
  await tracker.ask();
  expect(tracker.allows('wideCommits')).toBe(true);
});

test('a tracker keeps only what the directories guarantee after a change of connections, and trusts no answer from before', async () => {
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  let changes = 0;
  const getAllStores = vi.fn(async () => storesOf('marked'));
  const tracker = new ClusterVersionTracker({ getAllStores }, { clock, logger: silentLogger }, () => changes);
  await tracker.require('leaderRows');
  expect(tracker.allows('leaderRows')).toBe(true);
  changes += 1;
  expect([tracker.allows('leaderRows'), tracker.require('indexes')]).toEqual([false, undefined]);
  const asked = tracker.require('leaderRows');
  changes += 1;
  getAllStores.mockResolvedValue(storesOf('0.4'));
  await expect(asked).rejects.toThrow('leaderRows need release 0.5');
  expect(getAllStores).toHaveBeenCalledTimes(3);
});
