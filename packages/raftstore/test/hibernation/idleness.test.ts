import { describe, expect, it } from 'vitest';
import { resolveRaftStoreConfig } from '../../src/config.ts';
import { Idleness } from '../../src/hibernation/idleness.ts';

const config = resolveRaftStoreConfig({
  tickIntervalMs: 100,
  electionTicks: 10,
  hibernateAfterMs: 2000,
  idleRegionHeartbeatIntervalMs: 60_000,
});

/** The ticks, counted from 1, at which an idle region's members are to be asked to sleep. */
function requests(idleness: Idleness, ticks: number): number[] {
  return Array.from({ length: ticks }, (_, index) => index + 1).filter(() => idleness.tick(false, 0));
}

describe('Idleness', () => {
  it('has the others asked once nobody has used the region for long enough, then after each election timeout', () => {
    expect(requests(new Idleness(config), 45)).toEqual([20, 30, 40]);
  });

  it('begins to count anew with each use and each entry', () => {
    const idleness = new Idleness(config);
    requests(idleness, 19);
    expect(idleness.tick(true, 0)).toBe(false);
    expect(requests(idleness, 19)).toEqual([]);
    expect(idleness.tick(false, 1)).toBe(false);
    expect(idleness.tick(false, 1)).toBe(false);
  });

  it('never lets a region sleep where that is switched off', () => {
    expect(requests(new Idleness({ ...config, hibernateAfterMs: 0 }), 10_000)).toEqual([]);
  });

  it('waits twice as long after each short sleep, sixteen times at the most, and not after a long one', () => {
    const idleness = new Idleness(config);
    const waits: (number | undefined)[] = [];
    for (let nap = 0; nap < 6; nap += 1) {
      idleness.sleep(nap * 1000);
      idleness.wake(nap * 1000 + 500);
      waits.push(requests(idleness, 400)[0]);
    }
    expect(waits).toEqual([40, 80, 160, 320, 320, 320]);
    idleness.sleep(100_000);
    idleness.wake(100_000 + 16 * 2000);
    expect(requests(idleness, 400)[0]).toBe(20);
  });

  it('counts a member only if it was asked, and until the region is used', () => {
    const idleness = new Idleness(config);
    expect(idleness.agree(2, [2])).toBe(false);
    idleness.beginRequest();
    expect(idleness.agree(2, [2, 3])).toBe(false);
    expect(idleness.agree(3, [2, 3])).toBe(true);
    idleness.noteUse();
    expect(idleness.agree(3, [2, 3])).toBe(false);
  });

  it('has a follower look after ten intervals whether it is still a member', () => {
    const idleness = new Idleness(config);
    idleness.sleep(1000);
    expect(idleness.hasOverslept(600_999)).toBe(false);
    expect(idleness.hasOverslept(601_000)).toBe(true);
  });
});
