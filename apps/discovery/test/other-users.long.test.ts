import { expect, test } from 'vitest';
import { asOtherUser, needOtherUser, statusesOf } from '../../../packages/test-harness/test/other-user.ts';
import { startProcess } from './node-process.ts';

test.for([
  { flags: [], status: 403 },
  { flags: ['--insecure'], status: 200 },
])('a registry with $flags answers another user with $status', async ({ flags, status }, context) => {
  needOtherUser(context);
  const address = await startProcess(['--listen', '127.0.0.1:0', '--log-format', 'json', ...flags]).serving;
  const other = await asOtherUser(address);
  expect(await statusesOf(other, '/livez', '/readyz', '/metrics')).toEqual([200, 200, 200]);
  expect(await statusesOf(other, '/discovery/nodes', '/overview')).toEqual([status, status]);
});
