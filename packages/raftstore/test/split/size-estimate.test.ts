import { describe, expect, it } from 'vitest';
import { resolveRaftStoreConfig } from '../../src/config.ts';
import { SizeEstimate } from '../../src/split/size-estimate.ts';

const partBytes = 800;

/** A region that was measured to have 300 bytes in 10 keys. */
function measured(isTooLarge = false): SizeEstimate {
  const estimate = new SizeEstimate(resolveRaftStoreConfig({ tickIntervalMs: 100, splitCheckIntervalMs: 1000 }));
  estimate.begin();
  estimate.finish({ bytes: 300, keys: 10 }, isTooLarge);
  return estimate;
}

describe('SizeEstimate', () => {
  it('adds what was written since to what was measured', () => {
    const estimate = measured();
    estimate.noteWritten(50);
    expect(estimate.size).toEqual({ bytes: 350, keys: 10 });
  });

  it('is worth measuring again once an eighth of a part has been written', () => {
    const estimate = measured();
    estimate.noteWritten(99);
    expect(estimate.isWorthMeasuring(partBytes)).toBe(false);
    estimate.noteWritten(1);
    expect(estimate.isWorthMeasuring(partBytes)).toBe(true);
    estimate.begin();
    expect(estimate.isWorthMeasuring(partBytes)).toBe(false);
  });

  it('of a lazy store begins with an estimate, and is no reason to read the parts of a split', () => {
    const estimate = new SizeEstimate(resolveRaftStoreConfig({ measuresLazily: true }));
    estimate.noteWritten(50);
    expect([estimate.check.pass(), estimate.needsEstimate]).toEqual([true, true]);
    estimate.begin();
    estimate.finish({ bytes: 300, keys: 10 }, false);
    expect([estimate.size?.bytes, estimate.needsEstimate]).toEqual([350, false]);
    estimate.splitInto(2);
    expect([estimate.isWorthMeasuring(partBytes), estimate.isSettled]).toEqual([false, true]);
  });

  it('is worth measuring while nothing is known, after a failure, and until a region that is too large is split', () => {
    expect(measured(true).isWorthMeasuring(partBytes)).toBe(true);
    expect(measured(true).isSettled).toBe(false);
    const failing = measured();
    failing.begin();
    expect(failing.isSettled).toBe(false);
    failing.fail();
    expect(failing.isWorthMeasuring(partBytes)).toBe(true);
    const unknown = measured();
    unknown.forget();
    expect(unknown.size).toBeUndefined();
    expect(unknown.isWorthMeasuring(partBytes)).toBe(true);
  });

  it('can wait while the region is written fast, until it may be too large or the writes slow down', () => {
    const limits = { regionMaxBytes: 1200, regionSplitBytes: partBytes };
    const estimate = measured();
    estimate.noteWritten(899);
    expect(estimate.canWait(limits, false)).toBe(true);
    estimate.noteWritten(1);
    expect(estimate.canWait(limits, false)).toBe(false);
    expect(estimate.canWait(limits, true)).toBe(true);
    estimate.nextInterval();
    expect(estimate.canWait(limits, true)).toBe(false);
  });

  it('lets a region that is never split wait until half of its size is written, however slowly', () => {
    const limits = { regionMaxBytes: 1200, regionSplitBytes: partBytes };
    const estimate = measured();
    estimate.noteWritten(149);
    estimate.nextInterval();
    expect([true, false].map((isNeverSplit) => estimate.canWait(limits, isNeverSplit))).toEqual([true, false]);
    estimate.noteWritten(1);
    expect(estimate.canWait(limits, true)).toBe(false);
  });

  it('keeps an even share after a split, and has it measured at the next tick', () => {
    const estimate = measured();
    estimate.noteWritten(30);
    estimate.splitInto(3);
    expect(estimate.size).toEqual({ bytes: 110, keys: 3 });
    expect(estimate.isWorthMeasuring(partBytes)).toBe(true);
    expect(estimate.check.pass()).toBe(true);
  });

  it('ignores a size that was measured before a split, and goes on wanting one', () => {
    const estimate = measured();
    estimate.begin();
    estimate.splitInto(2);
    estimate.finish(undefined, false);
    expect(estimate.size).toEqual({ bytes: 150, keys: 5 });
    expect(estimate.isWorthMeasuring(partBytes)).toBe(true);
  });
});

it('measures a large region less often while writes only replace its data, but before it can be too large', () => {
  const mib = 1024 * 1024;
  const config = resolveRaftStoreConfig({});
  const mibUntilWorthIt = (measuredMibs: readonly number[]): number => {
    const estimate = new SizeEstimate(config);
    for (const size of measuredMibs) {
      estimate.noteWritten(12 * mib);
      estimate.begin();
      estimate.finish({ bytes: size * mib, keys: 1_000 }, false);
    }
    let written = 0;
    for (; !estimate.isWorthMeasuring(config.regionSplitBytes); written += 1) estimate.noteWritten(mib);
    return written;
  };
  expect(mibUntilWorthIt([50, 50])).toBe(48);
  expect(mibUntilWorthIt([50, 56])).toBe(24);
  expect(mibUntilWorthIt([50, 62])).toBe(12);
  expect(mibUntilWorthIt([10, 10])).toBe(12);
  expect(mibUntilWorthIt([124, 124])).toBe(20);
});
