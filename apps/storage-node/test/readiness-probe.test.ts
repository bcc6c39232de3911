import { flotillapb, metapb } from '@flotilla/protocol';
import { initialIndex } from '@flotilla/raftstore';
import { expect, test } from 'vitest';
import { ReadinessProbe } from '../src/readiness-probe.ts';

function regionOf(id: number, leaderId?: number): flotillapb.RegionStatus {
  const leader = leaderId === undefined ? undefined : metapb.Peer.create({ id: leaderId, storeId: 1 });
  return flotillapb.RegionStatus.create({ region: metapb.Region.create({ id }), leader });
}

test('is ready while it serves and every region knows its leader', () => {
  const probe = new ReadinessProbe({ monotonicMs: () => 0 });
  expect(probe.read()).toEqual({ isReady: false, reasons: ['the node is starting'] });
  let regions = [regionOf(10, 11), regionOf(20)];
  probe.watch({ status: () => regions });
  probe.phase = 'serving';
  expect(probe.read()).toEqual({ isReady: false, reasons: ['region 20 knows no leader'] });
  regions = [regionOf(10, 11), regionOf(20, 22)];
  expect(probe.read()).toEqual({ isReady: true, reasons: [] });
  regions = [];
  expect(probe.read().isReady).toBe(true);
  probe.phase = 'stopping';
  expect(probe.read()).toEqual({ isReady: false, reasons: ['the node is stopping'] });
});

test('a region that a split has made has some time for its first election', () => {
  let nowMs = 0;
  const probe = new ReadinessProbe({ monotonicMs: () => nowMs });
  const regions = [{ ...regionOf(20), lastIndex: initialIndex }];
  probe.watch({ status: () => regions });
  probe.phase = 'serving';
  expect(probe.read().isReady).toBe(false);
  regions.push(regionOf(10, 11));
  expect(probe.read().isReady).toBe(true);
  nowMs = 5_000;
  expect(probe.read().reasons).toEqual(['region 20 knows no leader']);
});

test('stays ready while a region changes its leader', () => {
  const probe = new ReadinessProbe({ monotonicMs: () => 0 });
  const region = { ...regionOf(20), leaderlessMs: 999 };
  probe.watch({ status: () => [region] });
  probe.phase = 'serving';
  expect(probe.read().isReady).toBe(true);
  region.leaderlessMs = 1_000;
  expect(probe.read().reasons).toEqual(['region 20 knows no leader']);
});

test('is not ready while other nodes have quicker disks than its own', () => {
  const probe = new ReadinessProbe({ monotonicMs: () => 0 });
  let hasQuickerPeers = true;
  probe.watch({ status: () => [], diskTrouble: () => flotillapb.DiskTrouble.create({ hasQuickerPeers }) });
  probe.phase = 'serving';
  expect(probe.read()).toEqual({ isReady: false, reasons: ["the disk hangs or is far slower than the other nodes'"] });
  hasQuickerPeers = false;
  expect(probe.read().isReady).toBe(true);
});
