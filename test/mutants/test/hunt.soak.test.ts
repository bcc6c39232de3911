import { afterAll, describe, expect, it } from 'vitest';
import { Controls } from '../src/controls.ts';
import { hunt } from '../src/hunt.ts';
import { findMutant } from '../src/mutants.ts';

describe('a hunt', () => {
  const controls = new Controls();
  afterAll(() => controls.stop());
  const quiet = { controls, firstTries: new Map(), onFailedControl: () => {}, onProgress: () => {} };

  it('catches a bug by a seed that passes without it', { timeout: 300_000 }, async () => {
    const mutant = findMutant('delete-not-applied-by-followers');
    const result = await hunt(mutant, { from: 1, seeds: 20, ...quiet }, () => {});
    expect(result).toMatchObject({ type: 'caught', mutant });
  });

  it('catches nothing where nothing is planted', { timeout: 300_000 }, async () => {
    const harmless = { ...findMutant('delete-not-applied-by-followers'), id: 'none' };
    await expect(hunt(harmless, { from: 1, seeds: 1, ...quiet }, () => {})).rejects.toThrow(/there is no mutant none/);
  });
});
