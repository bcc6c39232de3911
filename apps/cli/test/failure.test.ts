import { RejectedError } from '@flotilla/client';
import { statusError } from '@flotilla/rpc';
import { expect, test } from 'vitest';
import { describeFailure } from '../src/failure.ts';

test('a call that an earlier node lacks is refused, and is no internal error', () => {
  const cause = statusError(12, 'unknown service');
  const refusal = new RejectedError('take a cut: unknown service', { cause });
  expect(describeFailure(new Error('the backup failed', { cause: refusal }))).toEqual({
    message: 'the backup failed: take a cut: unknown service',
    exitCode: 73,
    hint: expect.stringContaining('earlier release'),
  });
});
