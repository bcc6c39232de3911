import { expect, test } from 'vitest';
import { asOtherUser, needOtherUser, statusesOf } from '../../../packages/test-harness/test/other-user.ts';
import { startScheduler, temporaryDirectory } from './scheduler-process.ts';

test.for([
  { flags: [], status: 403 },
  { flags: ['--insecure'], status: 200 },
])('a scheduler with $flags answers another user with $status', async ({ flags, status }, context) => {
  needOtherUser(context);
  const { http } = await startScheduler(await temporaryDirectory(), ...flags).serving;
  expect(await statusesOf(await asOtherUser(http), '/livez', '/metrics', '/status')).toEqual([200, 200, status]);
});
