import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePorts, ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { asOtherUser, needOtherUser, statusesOf } from '../../../test-harness/test/other-user.ts';
import { connect, open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

const timeoutMs = 60_000;

function startCommand(...args: readonly string[]): ProcessUnderTest {
  const child = new ProcessUnderTest('command', [
    fileURLToPath(new URL('../../dist/bin/flotilla.js', import.meta.url)),
    ...args,
  ]);
  onTestFinished(async () => void (await child.stop('SIGKILL')));
  return child;
}

async function openNode(insecure?: boolean): Promise<string> {
  const [port] = await findFreePorts(1);
  const listen = `127.0.0.1:${port}`;
  const db = closedAfterTest(
    await open(await temporaryDirectory(), { listen, timeoutMs, ...(insecure && { insecure }) }),
  );
  await db.collection('users').put('ada', 'secret');
  return listen;
}

test('another user is told why a node refuses', async (context) => {
  needOtherUser(context);
  const other = await asOtherUser(await openNode());
  await expect(connect(other, { timeoutMs })).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringMatching(/only root and the user who runs it.*--insecure/),
  });
  const { code, errors } = await startCommand('--scheduler', other, '--timeout-ms', `${timeoutMs}`, 'status').ended;
  expect({ code, errors }).toEqual({ code: 77, errors: expect.stringContaining('--insecure') });
});

test('a node that is opened with insecure serves another user', async (context) => {
  needOtherUser(context);
  const db = closedAfterTest(await connect(await asOtherUser(await openNode(true)), { timeoutMs }));
  expect(await db.collection('users').get('ada')).toBe('secret');
});

test.for([
  { flags: [], status: 403 },
  { flags: ['--insecure'], status: 200 },
])('flotilla console $flags answers another user with $status', async ({ flags, status }, context) => {
  needOtherUser(context);
  const directory = join(await temporaryDirectory(), 'data');
  const db = closedAfterTest(await open(directory, { shared: true, timeoutMs }));
  await db.collection('users').put('ada', 'secret');
  const [port] = await findFreePorts(1);
  const args = ['--data-dir', directory, '--port', `${port}`, '--timeout-ms', `${timeoutMs}`, ...flags];
  await startCommand('console', ...args).heard(/http:/);
  const paths = ['/api/data?in=users', '/metrics'];
  expect(await statusesOf(`127.0.0.1:${port}`, ...paths)).toEqual([200, 200]);
  expect(await statusesOf(await asOtherUser(`127.0.0.1:${port}`), ...paths)).toEqual([status, 200]);
});
