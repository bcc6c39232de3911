import { flotillapb, metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import type { StoreGlance } from '../src/api/glance.ts';
import { judgeHealth } from '../src/glance/cluster-health.ts';
import { tallyRegions } from '../src/glance/region-tally.ts';

function storeGlance(id: number, fields: Partial<StoreGlance> = {}): StoreGlance {
  return {
    ...{ id, address: `host-${id}:7410`, state: 'up', silentMs: 0, regions: 1, leaders: 0, regionBytes: 0 },
    ...{ diskBytes: 100, diskFreeBytes: 50, writesPerSecond: 0, readsPerSecond: 0, startedAtMs: 0, isHere: false },
    ...fields,
  };
}

function regionOn(...storeIds: number[]): flotillapb.RegionInfo {
  const peers = storeIds.map((storeId) => metapb.Peer.create({ id: storeId * 10, storeId }));
  return flotillapb.RegionInfo.create({ region: metapb.Region.create({ id: 1, peers }) });
}

function judge(stores: readonly StoreGlance[], regions: readonly flotillapb.RegionInfo[], fields = {}) {
  const lost = new Set(stores.filter(({ state }) => state === 'silent').map(({ id }) => id));
  return judgeHealth({
    ...{ schedulerRefusal: undefined, schedulerAddress: 'host:7400', stores, wantedReplicas: 3 },
    ...{ tally: tallyRegions(regions, lost, 3), inconsistentStores: [], damage: new Map(), nowMs: 0 },
    ...fields,
  });
}

const three = [1, 2, 3].map((id) => storeGlance(id));

test('a cluster with all it needs is well', () => {
  expect(judge(three, [regionOn(1, 2, 3)])).toEqual({ isWell: true, headline: 'The cluster is well', findings: [] });
});

test('a hot spot is a note without its key', () => {
  const hotSpot = flotillapb.HotSpot.create({ regionId: 1, cores: 0.5, cause: 'why', key: Buffer.from('secret') });
  const health = judge(three, [regionOn(1, 2, 3)], { hotSpots: new Map([[2, hotSpot]]) });
  expect(health).toMatchObject({
    isWell: true,
    findings: [
      { what: expect.stringMatching(/^Region 1 is a hot spot.* store 2/), command: 'flotilla region explain 1' },
    ],
  });
  expect(JSON.stringify(health)).not.toContain('secret');
});

test('a single store is well, and told what would make it safe', () => {
  const { isWell, findings } = judge([storeGlance(1)], [regionOn(1)]);
  expect([isWell, findings.map(({ severity }) => severity)]).toEqual([true, ['note']]);
  expect(findings[0]?.todo).toContain('Add 2 stores');
});

test('a silent store is named, with the regions that go on without it', () => {
  const stores = [storeGlance(1), storeGlance(2), storeGlance(3, { state: 'silent' })];
  const tolerance = { tolerates: 0, reason: '', mustStay: [{ name: 'store 1', storeId: 1 }] };
  const { isWell, headline, findings } = judge(stores, [regionOn(1, 2, 3)], { tolerance });
  expect([isWell, headline]).toEqual([false, 'Store 3 at host-3:7410 does not answer']);
  expect(findings.at(-1)).toMatchObject({ severity: 'warning', what: expect.stringMatching(/^One more lost store/) });
  const five = [...stores, storeGlance(4), storeGlance(5)];
  const spare = { tolerance: { tolerates: 1, reason: '', mustStay: [] } };
  expect(judge(five, [regionOn(1, 2, 3, 4, 5)], spare).findings.at(-1)).toMatchObject({
    severity: 'note',
    what: '1 region goes on with the replicas that are left',
  });
});

test('regions without a majority come before everything else', () => {
  const stores = [storeGlance(1), storeGlance(2, { state: 'silent' }), storeGlance(3, { state: 'silent' })];
  const { headline, findings } = judge(stores, [regionOn(1, 2, 3), regionOn(1, 2, 3)], { schedulerRefusal: 'refused' });
  expect(headline).toBe('2 regions cannot be read or written, and 3 more problems');
  expect(findings[0]?.severity).toBe('trouble');
});

test('full disks and replicas that differ are told', () => {
  const stores = [storeGlance(1, { diskFreeBytes: 5 }), ...three.slice(1)];
  const { findings } = judge(stores, [regionOn(1, 2, 3)], { inconsistentStores: [2] });
  expect(findings.map(({ severity, what }) => [severity, what])).toEqual([
    ['trouble', "Store 2 has replicas whose data differ from their leaders'"],
    ['warning', 'The disk of store 1 is nearly full: 5 % are free'],
  ]);
});

test('damaged keys are trouble where they have no other copy, and a warning while they are rebuilt', () => {
  const report = { damagedRanges: 2, damagedFiles: ['kv/000005.ldb'], damagedRegionIds: [4, 6, 8], soleRegionIds: [6] };
  const { findings } = judge(three, [], { damage: new Map([[2, flotillapb.DamageReport.create(report)]]) });
  expect(findings).toMatchObject([
    { severity: 'trouble', what: 'Store 2 has damaged keys of which there is no other copy, in region 6' },
    { severity: 'warning', what: 'Store 2 is rebuilding 2 damaged replicas from other stores' },
  ]);
  expect(findings[0]?.todo).toContain('kv/000005.ldb');
});

test('a renewal is a warning in place of the silent store, then a note for a week', () => {
  const judgeRenewal = (isFinished: boolean, days: number) => {
    const storeRenewal = { count: 1, atMs: 0, reason: 'kv/000003.log is damaged', formerStoreId: 9, isFinished };
    const damage = new Map([[2, flotillapb.DamageReport.create({ storeRenewal })]]);
    const stores = isFinished ? three : [...three, storeGlance(9, { state: 'silent' })];
    const { findings } = judge(stores, [], { damage, nowMs: days * 24 * 3_600_000 });
    return findings.map(({ severity, what }) => `${severity}: ${what}`);
  };
  expect(judgeRenewal(false, 8)).toEqual(['warning: Store 2 is replacing store 9, whose data were damaged']);
  expect(judgeRenewal(true, 6)).toEqual(['note: Store 2 has replaced store 9, whose data were damaged']);
  expect(judgeRenewal(true, 8)).toEqual([]);
});

test('a store with a sick disk is named while it answers', () => {
  const trouble = flotillapb.DiskTrouble.create({ waitMs: 2_400, hasQuickerPeers: true });
  const diskTroubles = new Map([[3, trouble]]);
  const { findings, headline } = judge(three, [regionOn(1, 2, 3)], { diskTroubles });
  expect(headline).toBe("Store 3 at host-3:7410 has a disk that hangs or is far slower than the others'");
  expect(findings[0]?.todo).toMatch(/^It has waited 2\.4 s for its raft log\. The store hands over/);
  const stores = [storeGlance(1), storeGlance(2), storeGlance(3, { state: 'silent' })];
  expect(judge(stores, [regionOn(1, 2, 3)], { diskTroubles }).headline).toBe('Store 3 at host-3:7410 does not answer');
});
