import { expect, test } from 'vitest';
import { Latches } from '../src/latches.ts';
import { MaxReadTimestamp } from '../src/memory/max-read-timestamp.ts';

test('a renewal forgets a read of the future, but not the reads that come while it waits', async () => {
  const maxReadTs = new MaxReadTimestamp(new Latches());
  maxReadTs.raise(9_000n);
  const renewal = maxReadTs.renew(async () => 10n);
  maxReadTs.raise(12n);
  const second = maxReadTs.renew(async () => 11n);
  await Promise.all([renewal, second]);
  expect(maxReadTs.value).toBe(12n);
});

test('a renewal without a timestamp forgets nothing, and can be tried again', async () => {
  const maxReadTs = new MaxReadTimestamp(new Latches());
  maxReadTs.raise(9_000n);
  await expect(maxReadTs.renew(() => Promise.reject(new Error('no scheduler')))).rejects.toThrow('no scheduler');
  expect(maxReadTs.value).toBe(9_000n);
  await maxReadTs.renew(async () => 10n);
  expect(maxReadTs.value).toBe(10n);
});
