import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { type AskedStore, judgeTolerance, nameOfNode, type ToleranceFacts } from '../src/index.ts';

const { DemotingVoter, IncomingVoter, Learner } = metapb.PeerRole;
const { Follower, Leader } = flotillapb.RaftRole;

type Changes<Message> = Readonly<Record<number, Partial<Message> | 'none'>>;

/** A region that its first store leads. */
function regionOn(storeIds: readonly number[], fields: Partial<metapb.Region> = {}, roles: metapb.PeerRole[] = []) {
  const id = fields.id ?? 10;
  const peers = storeIds.map((storeId, at) =>
    metapb.Peer.create({ id: 10 * id + storeId, storeId, role: roles[at] ?? 0 }),
  );
  return metapb.Region.create({ id, regionEpoch: { confVer: 5, version: 5 }, peers, ...fields });
}

function memberAt(address: string, fields: Partial<flotillapb.MemberInfo> = {}): flotillapb.MemberInfo {
  const member = schedulerpb.Member.create({ clientUrls: [`http://${address}`] });
  return flotillapb.MemberInfo.create({ member, isVoter: true, isAlive: true, ...fields });
}

interface Case {
  readonly size?: number;
  readonly regions?: readonly metapb.Region[];
  /** By store id; `none` leaves the answer, or the replicas, out. */
  readonly stores?: Changes<flotillapb.StoreStatusResponse>;
  readonly replicas?: Changes<flotillapb.RegionStatus>;
}

/** A cluster that is well, with a replica and a member on each node, but for what the case says. */
function clusterOf({ size = 3, stores = {}, replicas = {}, ...given }: Case = {}): ToleranceFacts {
  const ids = Array.from({ length: size }, (_, at) => at + 1);
  const regions = given.regions ?? [regionOn(ids)];
  const ask = (id: number): AskedStore => {
    const store = metapb.Store.create({ id, address: `n${id}:1` });
    const [ofStore, ofReplicas] = [stores[id], replicas[id]];
    if (ofStore === 'none') return { store };
    const held = regions.flatMap((region) => {
      const [peer, leader] = [region.peers.find(({ storeId }) => storeId === id), region.peers[0]];
      if (peer === undefined || ofReplicas === 'none') return [];
      const log = { term: 7, firstIndex: 2_000, lastIndex: 5_000, commitIndex: 5_000, appliedIndex: 5_000 };
      const role = peer === leader ? Leader : Follower;
      return flotillapb.RegionStatus.create({ region, peer, leader, role, ...log, ...ofReplicas });
    });
    return { store, status: flotillapb.StoreStatusResponse.create({ regions: held, ...ofStore }) };
  };
  return { stores: ids.map(ask), members: ids.map((id) => memberAt(`n${id}:1`)), maxReplicas: size };
}

function summary(facts: ToleranceFacts): string {
  const { mustStay, tolerates } = judgeTolerance(facts);
  return [tolerates, ...mustStay.map(nameOfNode)].join(', ');
}

const mayStop = (facts: ToleranceFacts, ...ids: number[]): boolean => judgeTolerance(facts, ids).hasMajorities;

test('a cluster that is well can lose less than half of its nodes', () => {
  expect([1, 2, 3, 4, 5, 7].map((size) => judgeTolerance(clusterOf({ size })).tolerates)).toEqual([0, 0, 1, 1, 2, 3]);
  expect(summary(clusterOf({ size: 2 }))).toBe('0, store 1, store 2');
  expect([mayStop(clusterOf(), 1), mayStop(clusterOf(), 1, 2)]).toEqual([true, false]);
});

const older = { ...regionOn([1, 2, 3]), regionEpoch: { confVer: 4, version: 5 } };
const full = flotillapb.StoreMetrics.create({ gauges: [{ name: 'disk_full', value: 1 }] });

test.each<[string, Case]>([
  ['does not answer', { stores: { 3: 'none' } }],
  ['is stopping', { stores: { 3: { isStopping: true } } }],
  ['has a disk that hangs', { stores: { 3: { diskTrouble: flotillapb.DiskTrouble.create() } } }],
  ['has a full disk', { stores: { 3: { metrics: full } } }],
  ['has damaged data', { stores: { 3: { damage: flotillapb.DamageReport.create({ damagedRegionIds: [10] }) } } }],
  ['has damaged data', { replicas: { 3: { isInconsistent: true } } }],
  ['does not have the data yet', { replicas: { 3: 'none' } }],
  ['does not have the data yet', { replicas: { 3: { region: metapb.Region.create({ id: 10 }) } } }],
  ['follows no leader', { replicas: { 3: { leader: undefined } } }],
  ['follows no leader', { replicas: { 3: { term: 6, role: Leader } } }],
  ['is catching up', { replicas: { 3: { appliedIndex: 3_000 } } }],
  ['is catching up', { replicas: { 1: { firstIndex: 4_990 }, 3: { lastIndex: 4_900, appliedIndex: 4_900 } } }],
  ['is catching up', { replicas: { 3: { firstIndex: 5_001, appliedIndex: 4_900 } } }],
  ['is catching up', { replicas: { 3: { region: older } } }],
])('a voter does not count that %s (%#)', (doubt, given) => {
  const facts = clusterOf(given);
  expect(summary(facts)).toBe('0, store 1, store 2');
  expect(judgeTolerance(facts).reason).toBe(`region 10 needs 2 of its 3 voting replicas, and store 3 ${doubt}`);
  expect([1, 2, 3].map((id) => mayStop(facts, id))).toEqual([false, false, true]);
});

test('learners do not count, and a joint change needs both of its majorities', () => {
  expect(summary(clusterOf({ regions: [regionOn([1, 2, 3], {}, [0, Learner, Learner])] }))).toBe('0, store 1');
  expect(summary(clusterOf({ regions: [regionOn([1, 2, 3], {}, [0, IncomingVoter, IncomingVoter])] }))).toBe(
    '0, store 1',
  );
  const moving = clusterOf({ size: 5, regions: [regionOn([1, 2, 3, 4], {}, [0, 0, DemotingVoter, IncomingVoter])] });
  expect([summary(moving), mayStop(moving, 3, 4), mayStop(moving, 1, 4)]).toEqual(['1', true, false]);
});

test('the weakest region decides, and other nodes may be stopped all the same', () => {
  const m = Buffer.from('m');
  const regions = [regionOn([1, 2, 3], { endKey: m }), regionOn([3, 4, 5], { id: 11, startKey: m })];
  const facts = clusterOf({ size: 5, regions, stores: { 5: 'none' } });
  expect([summary(facts), mayStop(facts, 1), mayStop(facts, 4)]).toEqual(['0, store 3, store 4', true, false]);
  const lost = clusterOf({ size: 5, regions, replicas: { 3: 'none', 4: 'none', 5: 'none' } });
  expect(judgeTolerance(lost)).toMatchObject({ tolerates: 0, hasMajorities: false, leastReplicas: 0 });
});

test('a replica that lingers after a merge is no region', () => {
  const merged = regionOn([4], { id: 9, startKey: Buffer.from('m'), regionEpoch: { confVer: 9, version: 4 } });
  expect(summary(clusterOf({ size: 4, regions: [regionOn([1, 2, 3]), merged] }))).toBe('1');
});

test('without a leader nothing is promised', () => {
  const facts = clusterOf({ replicas: { 1: { role: Follower } } });
  expect([summary(facts), mayStop(facts, 3)]).toEqual(['0, store 1, store 2, store 3', false]);
});

test('replicas beyond maxReplicas are not relied on', () => {
  const facts = { ...clusterOf({ size: 5 }), maxReplicas: 3 };
  expect([summary(facts), mayStop(facts, 1, 2)]).toEqual(['1', false]);
});

test('the node that relays between two others must stay', () => {
  const facts = clusterOf({ stores: { 2: { links: { down: [{ address: 'n3:1', via: 'n1:1' }] } } } });
  expect([summary(facts), mayStop(facts, 2), mayStop(facts, 3)]).toEqual(['0, store 1', true, true]);
});

test.each<Partial<flotillapb.MemberInfo>>([
  { isVoter: false },
  { isAlive: false },
  { silentMs: 1_000 },
  { missingChanges: 500 },
  { mayLackChange: true },
])('a member of the scheduler does not count with %o', (fields) => {
  const members = [memberAt('n1:1'), memberAt('n2:1'), memberAt('n3:1', fields)];
  expect(summary({ ...clusterOf({ size: 5 }), members })).toBe('0, store 1, store 2');
});

test('a member is missed with its store, before its leader misses it', () => {
  const facts = clusterOf({ size: 5, stores: { 3: 'none' } });
  expect(summary({ ...facts, members: facts.members.slice(0, 3) })).toBe('0, store 1, store 2');
});

test('schedulers that run on their own are nodes too', () => {
  const apart = { ...clusterOf(), members: ['a:1', 'b:1', 'c:1'].map((address) => memberAt(address)) };
  expect(summary(apart)).toBe('1');
  const weakened = { ...apart, silentMembers: ['c:1'] };
  expect([summary(weakened), mayStop(weakened, 1)]).toEqual(['0, the scheduler at a:1, the scheduler at b:1', true]);
  expect(summary({ ...apart, members: [] })).toBe('0, the scheduler');
});

/** The cluster with a text of labels for each store; an empty one stands for a node of an earlier release. */
function labelled(facts: ToleranceFacts, ...labels: readonly string[]): ToleranceFacts {
  const stores = facts.stores.map((asked, at) => ({ ...asked, store: { ...asked.store, labels: labels[at] } }));
  return { ...facts, stores };
}

const onHosts = (names: string, given: Case = {}): ToleranceFacts =>
  labelled(clusterOf({ size: names.length, ...given }), ...[...names].map((name) => `host=${name}`));

test.each([
  ['aaa', 0],
  ['aab', 0],
  ['abc', 1],
  ['aabbc', 1],
  ['aaabc', 0],
  ['aabcd', 1],
  ['abcde', 2],
])('voters on the hosts %s survive the loss of %i', (names, tolerates) => {
  const { hosts, zones } = judgeTolerance(onHosts(names));
  expect([hosts?.tolerates, hosts?.count, zones]).toEqual([tolerates, new Set(names).size, undefined]);
});

test('the figure of hosts counts only voters that count, and the members of the scheduler too', () => {
  expect(judgeTolerance(onHosts('aabcd', { stores: { 2: 'none' } })).hosts?.tolerates).toBe(1);
  expect(judgeTolerance(onHosts('aabcd', { stores: { 5: 'none' } })).hosts?.tolerates).toBe(0);
  const facts = onHosts('aabc', { regions: [regionOn([1, 3, 4])] });
  expect(judgeTolerance({ ...facts, members: facts.members.slice(0, 3) })).toMatchObject({
    tolerates: 1,
    hosts: { tolerates: 0, reason: 'the scheduler needs 2 of its 3 voting members, and 2 of them are in host a' },
  });
});

test('a store without labels has the host of its address, and may be in any zone', () => {
  const facts = labelled(clusterOf(), 'zone=x,host=a', 'zone=y,host=b', '');
  expect(judgeTolerance(facts)).toMatchObject({
    hosts: { tolerates: 1, count: 3 },
    zones: { tolerates: 0, count: 2, reason: expect.stringContaining('the zone of store 3 is not known') },
  });
  const setLabels = new Map([
    [
      3,
      [
        { key: 'Zone', value: 'z' },
        { key: 'host', value: 'A' },
      ],
    ],
  ]);
  expect(judgeTolerance({ ...facts, setLabels })).toMatchObject({ hosts: { tolerates: 0 }, zones: { tolerates: 1 } });
});

test('a scheduler of its own is lost with the nodes at its address', () => {
  const hostsWith = (...addresses: string[]) =>
    judgeTolerance({ ...onHosts('abc'), members: addresses.map((address) => memberAt(address)) }).hosts?.tolerates;
  expect([hostsWith('n1:2', 'n2:2', 's:2'), hostsWith('n1:2', 'n1:3', 's:2')]).toEqual([1, 0]);
});
