import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { type Admission, Contention } from '../src/contention.ts';

test('a client admits fewer transactions after reserved prewrites have lost, and more again after successes', async () => {
  const world = new SimulatedWorld(1);
  const contention = new Contention(world.createRuntime('client'));
  /** Begins forty transactions of sixteen keys each, and ends them. Returns how many were admitted at once. */
  const admitted = async (outcomes: readonly boolean[]): Promise<number> => {
    const granted: Admission[] = [];
    const all = Array.from({ length: 40 }, (_, number) => {
      const admission = contention.admit(Array.from({ length: 16 }, (_, at) => Uint8Array.of(number, at)));
      void admission.granted.then(() => granted.push(admission));
      return admission;
    });
    await world.advance(1);
    const count = granted.length;
    for (const hasConflict of outcomes) granted[0]?.notePrewrite(hasConflict);
    for (const admission of all) admission.release();
    return count;
  };
  expect(await admitted([true])).toBe(16);
  expect(await admitted(Array(10).fill(true))).toBe(8);
  expect(await admitted(Array(100).fill(false))).toBe(1);
  expect(await admitted([])).toBe(16);
});
