import { flotillapb, metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { archiveFindings, backupConditionOf } from '../src/health/backup-findings.ts';
import type { ClusterCondition, StoreCondition } from '../src/health/cluster-condition.ts';
import { judgeHealth } from '../src/health/cluster-health.ts';
import { findingText } from '../src/health/finding.ts';
import { tallyRegions } from '../src/health/region-tally.ts';

function up(id: number, answer: Partial<StoreCondition['answer']> = {}, info: object = {}): StoreCondition {
  return {
    store: metapb.Store.create({ id, address: `host-${id}:7410` }),
    info: flotillapb.StoreInfo.create(info),
    answer: flotillapb.StoreHistoryResponse.create(answer),
  };
}

const silent = (id: number): StoreCondition => ({ ...up(id), answer: undefined });

function regionOn(...storeIds: number[]): flotillapb.RegionInfo {
  const peers = storeIds.map((storeId) => metapb.Peer.create({ id: storeId * 10, storeId }));
  return flotillapb.RegionInfo.create({ region: metapb.Region.create({ id: 1, peers }) });
}

function judge(
  stores: readonly StoreCondition[],
  regions: readonly flotillapb.RegionInfo[],
  fields: Partial<ClusterCondition> = {},
) {
  const lost = new Set(stores.filter(({ answer }) => answer === undefined).map(({ store }) => store.id));
  return judgeHealth({ stores, wantedReplicas: 3, tally: tallyRegions(regions, lost, 3), nowMs: 0, ...fields });
}

const three = [1, 2, 3].map((id) => up(id));

test('a cluster with all it needs is well', () => {
  expect(judge(three, [regionOn(1, 2, 3)])).toEqual({ isWell: true, headline: 'The cluster is well', findings: [] });
});

test('a hot spot is a note without its key', () => {
  const hotSpot = flotillapb.HotSpot.create({ regionId: 1, cores: 0.5, cause: 'why', key: Buffer.from('secret') });
  const health = judge([up(1), up(2, {}, { hotSpot }), up(3)], [regionOn(1, 2, 3)]);
  expect(health).toMatchObject({
    isWell: true,
    findings: [
      { what: expect.stringMatching(/^Region 1 is a hot spot.* store 2/), command: 'flotilla region explain 1' },
    ],
  });
  expect(JSON.stringify(health)).not.toContain('secret');
});

test('a single store is well, and told what would make it safe', () => {
  const { isWell, findings } = judge([up(1)], [regionOn(1)]);
  expect([isWell, findings.map(({ severity }) => severity)]).toEqual([true, ['note']]);
  expect(findings[0]?.todo).toContain('Add 2 stores');
});

test('a silent store is named, with the regions that go on without it', () => {
  const stores = [up(1), up(2), silent(3)];
  const tolerance = { tolerates: 0, reason: '', mustStay: [{ name: 'store 1', storeId: 1 }] };
  const { isWell, headline, findings } = judge(stores, [regionOn(1, 2, 3)], { tolerance });
  expect([isWell, headline]).toEqual([false, 'Store 3 at host-3:7410 does not answer']);
  expect(findings.at(-1)).toMatchObject({ severity: 'warning', what: expect.stringMatching(/^One more lost store/) });
  const five = [...stores, up(4), up(5)];
  const spare = { tolerance: { tolerates: 1, reason: '', mustStay: [] } };
  expect(judge(five, [regionOn(1, 2, 3, 4, 5)], spare).findings.at(-1)).toMatchObject({
    severity: 'note',
    what: '1 region goes on with the replicas that are left',
  });
});

const heardAs = (liveness: string, id: number, silentMs = 30_000): StoreCondition => ({
  ...up(id, {}, { liveness, silentMs }),
  answer: undefined,
});

test('regions without a majority come before everything else', () => {
  const stores = [up(1), heardAs('disconnected', 2), heardAs('silent', 3)];
  const { headline, findings } = judge(stores, [regionOn(1, 2, 3), regionOn(1, 2, 3)]);
  expect(headline).toBe('2 regions cannot be read or written, and 2 more problems');
  expect(findings.map(({ command }) => command)).toEqual([
    'flotilla recover --help',
    'flotilla store remove 2',
    'flotilla store remove 3',
  ]);
});

const lostMajority = { clusterId: 7, answering: ['host-1:7410'], silent: ['host-2:7410', 'host-3:7410'] };

test.each([
  ['a scheduler without a majority', { address: 'host-1:7410', lostMajority }],
  ['a silent scheduler of its own', { address: 'host:7400' }],
])('a node that reaches no other store, and %s, says that it may be cut off', (_name, silentScheduler) => {
  const stores = [up(1), heardAs('disconnected', 2), heardAs('up', 3)];
  const health = judge(stores, [regionOn(1, 2, 3)], { silentScheduler, isSeenByNode: true });
  expect(health.headline).toBe('This node reaches no majority, and may be the one that is cut off');
  expect(health.findings[0]).toMatchObject({ severity: 'trouble', todo: expect.stringMatching(/another node first/) });
  expect(JSON.stringify(health)).not.toMatch(/flotilla recover|store remove|cannot be read/);
});

test('a command that reaches no majority says that its side may be cut off', () => {
  const health = judge([], [], { silentScheduler: { address: 'host-1:7410', lostMajority } });
  expect(health.findings.map(findingText)).toEqual([expect.stringMatching(/may be cut off.*another node first/)]);
  expect(JSON.stringify(health)).not.toContain('flotilla recover');
});

test('no store is given up while the scheduler hears it, or cannot be asked', () => {
  const heard = judge([up(1), heardAs('up', 2), heardAs('disconnected', 3)], [regionOn(1, 2, 3)]);
  expect(heard.headline).toMatch(/^1 region cannot be read or written from here/);
  expect(heard.findings.flatMap(({ command }) => command ?? [])).toEqual(['flotilla store remove 3']);
  expect(JSON.stringify(judge([up(1), up(2), heardAs('silent', 3, 900)], []))).not.toContain('store remove');
  const unasked = judge([up(1), up(2), heardAs('down', 3)], [], { silentScheduler: { address: 'host:7400' } });
  expect(JSON.stringify(unasked)).not.toContain('store remove');
});

test('a cluster that should survive a loss, and would not, is not called well', () => {
  const tolerance = { mustStay: [{ storeId: 1 }], hasMajorities: true };
  expect(judge(three, [regionOn(1, 2, 3)], { tolerance }).headline).toBe(
    'The cluster serves, but tolerates no loss yet',
  );
  expect(judge([up(1)], [regionOn(1)], { tolerance }).headline).toBe('The cluster is well');
});

test('full disks and replicas that differ are told', () => {
  const stores = [up(1, {}, { stats: { capacity: 100, available: 5 } }), up(2, { inconsistencies: 1 }), up(3)];
  const { findings } = judge(stores, [regionOn(1, 2, 3)]);
  expect(findings.map(({ severity, what }) => [severity, what])).toEqual([
    ['trouble', "Store 2 has replicas whose data differ from their leaders'"],
    ['warning', 'The disk of store 1 is nearly full: 5 % are free'],
  ]);
});

test('damaged keys are trouble where they have no other copy, and a warning while they are rebuilt', () => {
  const report = { damagedRanges: 2, damagedFiles: ['kv/000005.ldb'], damagedRegionIds: [4, 6, 8], soleRegionIds: [6] };
  const { findings } = judge([up(2, { damage: flotillapb.DamageReport.create(report) })], []);
  expect(findings).toMatchObject([
    { severity: 'trouble', what: 'Store 2 has damaged keys of which there is no other copy, in region 6' },
    { severity: 'warning', what: 'Store 2 is rebuilding 2 damaged replicas from other stores' },
  ]);
  expect(findings[0]?.todo).toContain('kv/000005.ldb');
});

test('a renewal is a warning in place of the silent store, then a note for a week', () => {
  const judgeRenewal = (isFinished: boolean, days: number) => {
    const storeRenewal = { count: 1, atMs: 0, reason: 'kv/000003.log is damaged', formerStoreId: 9, isFinished };
    const renewed = up(2, { damage: flotillapb.DamageReport.create({ storeRenewal }) });
    const stores = isFinished ? [renewed] : [renewed, silent(9)];
    const { findings } = judge(stores, [], { nowMs: days * 24 * 3_600_000 });
    return findings.map(({ severity, what }) => `${severity}: ${what}`);
  };
  expect(judgeRenewal(false, 8)).toEqual(['warning: Store 2 is replacing store 9, whose data were damaged']);
  expect(judgeRenewal(true, 6)).toEqual(['note: Store 2 has replaced store 9, whose data were damaged']);
  expect(judgeRenewal(true, 8)).toEqual([]);
});

test('a store with a sick disk is named', () => {
  const diskTrouble = flotillapb.DiskTrouble.create({ waitMs: 2_400, hasQuickerPeers: true });
  const { findings, headline } = judge([up(1), up(2), up(3, { diskTrouble })], [regionOn(1, 2, 3)]);
  expect(headline).toBe("Store 3 at host-3:7410 has a disk that hangs or is far slower than the others'");
  expect(findings[0]?.todo).toMatch(/^It has waited 2\.4 s for its raft log\. The store hands over/);
});

test('a starved store is named', () => {
  const cpuShortage = { ownPermille: 98, othersPermille: 950 };
  const { findings, headline } = judge([up(1), up(2), up(3, { cpuShortage })], [regionOn(1, 2, 3)]);
  expect(headline).toBe(
    'Store 3 at host-3:7410 is starved of CPU time: it gets 10 % of a core, and other nodes get 95 %',
  );
  expect(findings).toMatchObject([{ kind: 'cpuStarved', severity: 'warning' }]);
});

test('too few replicas are a warning as soon as there is a second store', () => {
  const what = '1 region has too few replicas: 2 of 3';
  expect(judge(three, [regionOn(1, 2, 3), regionOn(1, 2)]).findings).toMatchObject([
    { severity: 'warning', what, command: 'flotilla region explain 1' },
  ]);
  expect(judge([up(1), up(2)], [regionOn(1, 2)]).findings).toMatchObject([
    { severity: 'warning', what, todo: expect.stringContaining('add 1 store') },
  ]);
});

const { NotTheWriter, RetentionFails, TargetFails } = flotillapb.ArchiveTrouble;
const archiveOf = (fields: Partial<flotillapb.ArchiveStatus>) =>
  flotillapb.ArchiveStatus.create({ url: '/a', fullBackupMs: 1, ...fields });

test.each<[string, Partial<flotillapb.ArchiveStatus>, string[]]>([
  ['keeps up', { lagMs: 29_000 }, []],
  ['lags by its interval', { lagMs: 310_000, intervalMs: 300_000 }, []],
  ['lags beyond its interval', { lagMs: 331_000, intervalMs: 300_000 }, ['trouble archiveBehind']],
  ['has begun to fail', { problem: '503', trouble: TargetFails }, ['warning archiveFailing']],
  ['fails on a node of 0.5.0', { problem: '503' }, ['warning archiveFailing']],
  ['has failed for long', { problem: '503', trouble: TargetFails, lagMs: 69_000 }, ['trouble archiveBehind']],
  ['is taken', { problem: 'taken', trouble: NotTheWriter }, ['trouble archiveTaken']],
  ['keeps old files', { problem: '403', trouble: RetentionFails }, ['warning archiveKeepsOldFiles']],
  [
    'keeps old files and lags',
    { problem: '403', trouble: RetentionFails, lagMs: 69_000 },
    ['trouble archiveBehind', 'warning archiveKeepsOldFiles'],
  ],
  ['makes its first backup', { lagMs: 69_000, fullBackupMs: 0, isBackingUp: true }, ['note firstFullBackup']],
  [
    'cannot make its first backup',
    { lagMs: 69_000, fullBackupMs: 0, isBackingUp: true, problem: '503' },
    ['trouble archiveBehind'],
  ],
])('an archive that %s', (_, fields, expected) => {
  const archive = archiveOf(fields);
  const { findings } = judge(three, [], { backups: { archive, isRestoring: false } });
  expect(findings.map(({ kind, severity }) => `${severity} ${kind}`)).toEqual(expected);
  expect(findings.map(findingText).join()).toContain(archive.problem);
});

test('files that cannot be removed are not called a lag, and the words of a server stay text', () => {
  const archive = archiveOf({ problem: 'denied\u001b[2J', trouble: RetentionFails });
  expect(archiveFindings(archive).map(findingText)).toEqual([
    'Old files of the archive /a cannot be removed. The archive grows beyond what it is to keep. The cause: denied?[2J.',
  ]);
});

test('a cluster is said to have no archive only on the word of the store that would write it', () => {
  const kindsOf = (...answers: Partial<flotillapb.StoreStatusResponse>[]) => {
    const store = metapb.Store.create();
    const asked = answers.map((answer) => ({ store, status: flotillapb.StoreStatusResponse.create(answer) }));
    const { findings, isWell } = judge(three, [], { backups: backupConditionOf(asked) });
    return [isWell, ...findings.map(({ kind }) => kind)];
  };
  expect(kindsOf({}, {})).toEqual([true]);
  expect(kindsOf({}, { hasNoArchive: true })).toEqual([true, 'noArchive']);
  expect(kindsOf({ isRestoring: true }, { hasNoArchive: true })).toEqual([false, 'restoreUnfinished']);
  expect(kindsOf({ archive: archiveOf({ lagMs: 69_000 }) }, { archive: archiveOf({}) })).toEqual([true]);
});

test('the refusals of all stores are one finding of overload', () => {
  const stores = [
    up(1, { overload: { refusals: 900, forMs: 4_000 } }),
    up(2, { overload: { refusals: 300, forMs: 6_200 } }),
    up(3),
  ];
  expect(judge(stores, [regionOn(1, 2, 3)])).toMatchObject({
    headline: 'The cluster is overloaded: 1,200 calls refused within 6 s',
    findings: [{ kind: 'overloaded', severity: 'trouble' }],
  });
  expect(judge([up(1, { overload: { refusals: 0, forMs: 2_000 } }), up(2), up(3)], [regionOn(1, 2, 3)]).headline).toBe(
    'The cluster is overloaded: calls have been piling up in its clients for 2 s',
  );
});
