import { describe, expect, it } from 'vitest';
import { drawPlan } from '../src/plan.ts';
import { simulate } from '../src/simulation.ts';

describe('a simulation', () => {
  it('has one history for one seed, and another for another', async () => {
    const hashOf = async (seed: number): Promise<string> => (await simulate(drawPlan(seed, 'storm'))).traceHash;
    const first = await hashOf(5);
    expect(await hashOf(5)).toBe(first);
    expect(await hashOf(6)).not.toBe(first);
  });

  it.skipIf(process.env['FLOTILLA_SOAK'] === '0')('makes operations, regions and time pass', async () => {
    let regions = 0;
    for (let seed = 1; seed <= 5; seed += 1) {
      const outcome = await simulate(drawPlan(seed, 'regions'));
      expect(outcome.failure).toBeUndefined();
      expect(outcome.operations).toBeGreaterThan(30);
      expect(outcome.virtualMs).toBeGreaterThan(30_000);
      regions += outcome.regions;
    }
    // A single seed may end with the region it began with: what splits it is drawn too.
    expect(regions).toBeGreaterThan(8);
  });

  it('tells what failed, with a readable end of the trace', async () => {
    const plan = drawPlan(1, 'crash');
    // Elections that take longer than any progress may.
    const outcome = await simulate({ ...plan, config: { ...plan.config, electionTicks: 100_000 } });
    expect(outcome.failure?.message).toMatch(/not in time|progress|settled/);
    expect(outcome.failure?.tail.length).toBeGreaterThan(5);
  });
});
