import { describe, expect, it } from 'vitest';
import { resolveRaftStoreConfig } from '../../src/config.ts';
import { LeaderWatch } from '../../src/peer/leader-watch.ts';

const config = resolveRaftStoreConfig({ tickIntervalMs: 100, electionTicks: 10, maxLeaderMissingMs: 5000 });

/** The ticks, counted from 1, at which the scheduler is asked. */
function asksOf(watch: LeaderWatch, hasLeader: boolean, ticks: number): number[] {
  const asks: number[] = [];
  for (let tick = 1; tick <= ticks; tick += 1) {
    const cause = watch.tick(hasLeader);
    if (cause === undefined) continue;
    asks.push(tick);
    watch.noteAsked(cause);
  }
  return asks;
}

describe('LeaderWatch', () => {
  it('asks again and again while there is no leader', () => {
    expect(asksOf(new LeaderWatch(config), false, 160)).toEqual([50, 100, 150]);
    expect(asksOf(new LeaderWatch(config), true, 160)).toEqual([]);
  });

  it('begins to count anew with each leader', () => {
    const watch = new LeaderWatch(config);
    expect(asksOf(watch, false, 49)).toEqual([]);
    expect(asksOf(watch, true, 1)).toEqual([]);
    expect(asksOf(watch, false, 50)).toEqual([50]);
  });

  it('asks four times, an election timeout apart, when somebody says that the peer is no member', () => {
    const watch = new LeaderWatch(config);
    watch.doubt();
    expect(asksOf(watch, true, 100)).toEqual([1, 11, 21, 31]);
    expect(watch.mayAsk).toBe(true);
  });

  it('does not let a doubt stand for the first ask of a peer without a leader, which is the one that warns', () => {
    const watch = new LeaderWatch(config);
    watch.doubt();
    expect([asksOf(watch, false, 80), watch.hasAsked]).toEqual([[1, 11, 21, 31], false]);
    expect([asksOf(watch, false, 1), watch.hasAsked]).toEqual([[1], true]);
  });
});
