import { describe, expect, it } from 'vitest';
import { resolveRaftStoreConfig } from '../../src/config.ts';
import { Countdown } from '../../src/peer/countdown.ts';
import { Timetable } from '../../src/peer/timetable.ts';

/** The ticks, counted from 1, at which something is due; it is begun anew each time. */
function dueTicks(countdown: Countdown, ticks: number): number[] {
  const due: number[] = [];
  for (let tick = 1; tick <= ticks; tick += 1) {
    if (!countdown.pass()) continue;
    due.push(tick);
    countdown.restart();
  }
  return due;
}

describe('Countdown', () => {
  it('is due after the first ticks, then after each interval', () => {
    expect(dueTicks(new Countdown(4), 12)).toEqual([4, 8, 12]);
    expect(dueTicks(new Countdown(4, 1), 12)).toEqual([1, 5, 9]);
  });

  it('stays due until it is begun anew', () => {
    const countdown = new Countdown(2);
    expect([countdown.pass(), countdown.pass(), countdown.pass()]).toEqual([false, true, true]);
    countdown.restart();
    expect(countdown.pass()).toBe(false);
  });

  it('is due at the next tick when it is hurried, and no later than it was', () => {
    const countdown = new Countdown(10);
    countdown.hurry();
    expect(countdown.pass()).toBe(true);
    countdown.hurry();
    expect(countdown.pass()).toBe(true);
  });

  it('counts many ticks at once, and never ends without an interval', () => {
    expect(new Countdown(10).pass(9.5)).toBe(false);
    expect(new Countdown(10).pass(10)).toBe(true);
    expect(new Countdown(Number.POSITIVE_INFINITY).pass(1e9)).toBe(false);
  });
});

describe('Timetable', () => {
  const config = resolveRaftStoreConfig({
    tickIntervalMs: 100,
    regionHeartbeatIntervalMs: 1000,
  });

  it('gives regions different turns', () => {
    const turns = [20, 21, 27].map((regionId) => dueTicks(new Timetable(config, regionId).heartbeat, 20));
    expect(turns).toEqual([
      [1, 11],
      [2, 12],
      [8, 18],
    ]);
  });

  it('does again what was put off, after as many ticks as were said', () => {
    const timetable = new Timetable(config, 1);
    const done: string[] = [];
    timetable.retryAfter(3, () => done.push('late'));
    timetable.retrySoon(() => {
      done.push('soon');
      if (done.length === 1) timetable.retrySoon(() => done.push('again'));
    });
    const afterEach = [1, 2, 3, 4].map(() => {
      for (const retry of timetable.takeRetries()) retry();
      return [...done];
    });
    expect(afterEach).toEqual([['soon'], ['soon', 'again'], ['soon', 'again', 'late'], ['soon', 'again', 'late']]);
  });
});
