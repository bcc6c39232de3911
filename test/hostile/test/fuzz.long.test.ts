import { expect, test } from 'vitest';
import { fuzz } from '../src/fuzz/fuzz.ts';
import { targetNames } from '../src/fuzz/target.ts';

test.each(targetNames)('%s gives a result or a refusal for changed inputs', async (name) => {
  const { find, inputs, outcomes } = await fuzz({ name, seed: 1, inputs: 300, seconds: 3_600 });
  expect(find?.error).toBeUndefined();
  expect(inputs).toBe(300);
  expect(outcomes).toBeGreaterThan(1);
});
