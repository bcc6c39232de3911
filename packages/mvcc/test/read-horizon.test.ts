import { expect, test } from 'vitest';
import { Latches } from '../src/latches.ts';
import { ReadHorizon } from '../src/memory/read-horizon.ts';

test('a renewal forgets a read of the future, but not the reads that come while it waits', async () => {
  const horizon = new ReadHorizon(new Latches());
  horizon.raise(9_000n);
  const renewal = horizon.renew(async () => 10n);
  horizon.raise(12n);
  const second = horizon.renew(async () => 11n);
  await Promise.all([renewal, second]);
  expect(horizon.maxReadTs).toBe(12n);
});

test('a renewal without a timestamp forgets nothing, and can be tried again', async () => {
  const horizon = new ReadHorizon(new Latches());
  horizon.raise(9_000n);
  await expect(horizon.renew(() => Promise.reject(new Error('no scheduler')))).rejects.toThrow('no scheduler');
  expect(horizon.maxReadTs).toBe(9_000n);
  await horizon.renew(async () => 10n);
  expect(horizon.maxReadTs).toBe(10n);
});
