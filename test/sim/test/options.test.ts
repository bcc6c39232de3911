import { describe, expect, it } from 'vitest';
import { parseExploreOptions, parseSimOptions } from '../src/options.ts';
import { describePlan, disturbances, drawPlan, profiles } from '../src/plan.ts';

describe('the options', () => {
  it('name seeds, a profile and threads', () => {
    expect(parseSimOptions(['--seeds', '10', '--from', '5', '--profile', 'crash', '--jobs', '2'])).toEqual({
      from: 5,
      seeds: 10,
      profile: 'crash',
      jobs: 2,
      seedSeconds: 120,
      printsTraceHash: false,
    });
    expect(parseSimOptions(['--seed', '7', '--trace-hash'])).toMatchObject({
      from: 7,
      seeds: 1,
      printsTraceHash: true,
    });
    expect(parseSimOptions([])).toMatchObject({ from: 1, seeds: 100, profile: 'swarm' });
  });

  it.each([
    [['--seeds', 'many'], '--seeds: must be a whole number'],
    [['--seed', '1', '--seeds', '2'], '--seed goes without'],
    [['--trace-hash'], '--trace-hash needs --seed'],
    [['--history', 'h.ndjson'], '--history needs --seed'],
    [['--profile', 'none'], '--profile: there is no none'],
    [['--what'], '--what'],
  ])('refuse %j', (args, reason) => {
    expect(() => parseSimOptions(args)).toThrow(reason);
  });
});

describe('the options of an exploration', () => {
  it('ask for ten minutes of all profiles at the lowest priority, from a seed that no test plays', () => {
    const [first, ...others] = Array.from({ length: 4 }, () => parseExploreOptions([]));
    expect(first).toMatchObject({ minutes: 10, profiles: Object.keys(profiles), nice: 19 });
    expect(first?.from).toBeGreaterThanOrEqual(1_000_000);
    expect(others.some(({ from }) => from !== first?.from)).toBe(true);
  });

  it('name a time, profiles, a first seed, threads, a priority and a limit', () => {
    const args = '--minutes 0.5 --profile life,crash,life --from 7 --jobs 3 --nice 0 --seed-seconds 9'.split(' ');
    const expected = { minutes: 0.5, profiles: ['life', 'crash'], from: 7, jobs: 3, nice: 0, seedSeconds: 9 };
    expect(parseExploreOptions(args)).toEqual(expected);
  });

  it.each([
    [['--minutes', '0'], '--minutes: must be a number above 0'],
    [['--minutes=-1'], '--minutes: must be a number above 0'],
    [['--minutes', '10m'], '--minutes: must be a number above 0, got "10m"'],
    [['--minutes'], '--minutes'],
    [['10'], "'10'"],
    [['--profile', 'crash,constructor'], '--profile: there is no constructor'],
    [['--nice', '20'], '--nice: must be a whole number from 0 to 19'],
    [['--jobs', '100000'], '--jobs: must be a whole number from 0 to 256'],
    [['--seed-seconds', '0'], '--seed-seconds: must be a whole number of at least 1'],
    [['--seeds', '5', '--minutes', '1'], '--seeds goes without --minutes'],
  ])('refuse %j', (args, reason) => {
    expect(() => parseExploreOptions(args)).toThrow(reason);
  });
});

describe('a plan', () => {
  it('is the same for one seed, and holds what its profile says', () => {
    expect(drawPlan(3, 'swarm')).toEqual(drawPlan(3, 'swarm'));
    expect([...drawPlan(3, 'storm').active]).toEqual([...disturbances]);
    for (let seed = 0; seed < 50; seed += 1) {
      const { active, stores, config } = drawPlan(seed, 'crash');
      expect(active.has('crashes') && active.has('powerCuts')).toBe(true);
      expect(stores).toBeGreaterThanOrEqual(3);
      expect(stores).toBeLessThanOrEqual(7);
      expect(config.leaseReads).toBe(active.has('leaseReads'));
    }
    expect(describePlan(drawPlan(3, 'storm'))).toContain('partitions');
  });

  it('differs between seeds: every disturbance is on in some and off in others', () => {
    const plans = Array.from({ length: 60 }, (_, seed) => drawPlan(seed, 'swarm').active);
    for (const kind of disturbances) {
      expect(plans.some((active) => active.has(kind))).toBe(true);
      expect(plans.some((active) => !active.has(kind))).toBe(true);
    }
  });
});
