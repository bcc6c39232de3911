import { expect, test } from 'vitest';
import { timestampCallsOf } from '../src/timestamp-calls.ts';

test('calls that a client implements reach it, and a missing one is named', async () => {
  const calls = timestampCallsOf({ updateGcSafePoint: async (safePoint) => safePoint + 1 });
  expect(await calls.updateGcSafePoint(6)).toBe(7);
  await expect(calls.allocateTimestamps(1)).rejects.toMatchObject({
    code: 'impossible',
    message: expect.stringContaining('implements allocateTimestamps'),
  });
});
