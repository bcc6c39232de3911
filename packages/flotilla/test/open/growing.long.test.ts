import { readdir, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { portOf, writeCheckedFile } from '@flotilla/runtime';
import { findFreePorts } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../test-harness/test/until.ts';
import { connect, type Database, open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory, warningsOf } from '../databases.ts';

const anyPort = '127.0.0.1:0';

async function freeAddress(): Promise<string> {
  const [port] = await findFreePorts(1);
  return `127.0.0.1:${port}`;
}

function listeningPorts(): number {
  return process.getActiveResourcesInfo().filter((name) => name === 'TCPServerWrap').length;
}

/** Returns a check for one stage of a database's life: all that earlier stages wrote is there, and the fencing token has risen. */
function stageCheck(): (db: Database) => Promise<void> {
  const stages: string[] = [];
  let lastToken = 0n;
  return async (db) => {
    expect(await db.get('stage')).toBe(stages.at(-1));
    expect(await db.transaction((tx) => tx.get('stage'))).toBe(stages.at(-1));
    const stage = String(stages.length);
    stages.push(stage);
    await db.put('stage', stage);
    await db.transaction(async (tx) => tx.put('stage', stage));
    await db.config.set('stage', stage);
    expect(await db.config.getHistory('stage')).toHaveLength(stages.length);
    const lock = await db.locks.acquire('job');
    expect(lock.fencingToken).toBeGreaterThan(lastToken);
    lastToken = lock.fencingToken;
    await lock.release();
  };
}

test('a node takes over the directory of an earlier open(), and open() has it back', async () => {
  const directory = await temporaryDirectory();
  const checkStage = stageCheck();
  const first = closedAfterTest(await open(directory));
  await checkStage(first);
  await first.close();
  await writeCheckedFile(join(directory, 'COORDINATION'), { format: 3 });
  for (const name of ['FLOTILLA', 'FLOTILLA.copy']) await rm(join(directory, name));

  await expect(open(directory, { listen: anyPort, join: await freeAddress() })).rejects.toThrow('cannot join another');
  for (const listen of [anyPort, undefined, anyPort]) {
    await using db = await open(directory, { listen });
    await db.ready();
    await checkStage(db);
    await expect(open(directory)).rejects.toMatchObject({ code: 'engineLocked' });
  }
  expect(await readdir(directory)).not.toContain('COORDINATION');
});

test('a database grows from one process to three nodes, and outlasts the first', async () => {
  const directory = await temporaryDirectory();
  const checkStage = stageCheck();
  const alone = closedAfterTest(await open(directory));
  await checkStage(alone);
  await alone.close();

  const listen = await freeAddress();
  const first = closedAfterTest(await open(directory, { listen }));
  await checkStage(first);
  expect(listeningPorts()).toBe(1);
  await expect(first.ready({ replicas: 3, timeoutMs: 500 })).rejects.toMatchObject({ code: 'deadlineExceeded' });
  const warnings = warningsOf('FLOTILLA_NODE_WAITING');
  const replicated = first.ready({ replicas: 3, timeoutMs: 120_000 });
  await until(() => warnings.some((text) => /waits for its cluster: region \d+ has 1 of 3 voting replicas/.test(text)));
  const second = closedAfterTest(await open(await temporaryDirectory(), { listen: anyPort, join: listen }));
  closedAfterTest(await open(await temporaryDirectory(), { listen: anyPort, join: [listen] }));
  await replicated;
  await using remote = await connect(listen);
  await remote.ready({ replicas: 3 });
  await remote.close();

  await first.close();
  await checkStage(second);
  await expect(open(directory)).rejects.toThrow('one node of a larger cluster');
});

test('an open() that is given up says for whom it waited, and leaves its directory and its port to the next', async () => {
  const [directory, listen, absent] = [await temporaryDirectory(), await freeAddress(), await freeAddress()];
  await expect(open(directory, { listen, join: [listen, absent], timeoutMs: 200 })).rejects.toMatchObject({
    code: 'deadlineExceeded',
    message: expect.stringContaining(`found one; ${absent} does not answer`),
  });
  const caller = new AbortController();
  const silent = createServer((socket) => {
    socket.destroy();
    caller.abort('enough');
  }).listen(portOf(absent), '127.0.0.1');
  onTestFinished(() => void silent.close());
  await expect(open(directory, { listen, join: absent, signal: caller.signal })).rejects.toMatchObject({
    code: 'cancelled',
    cause: 'enough',
    message: expect.stringContaining(`${absent} does not answer`),
  });
  await expect(open(directory, { signal: caller.signal })).rejects.toMatchObject({ code: 'cancelled' });
  await expect(open(directory, { listen, timeoutMs: -1 })).rejects.toThrow();
  await using db = await open(directory, { listen });
  await db.ready();
});

test('three founders are ready once they outlast a loss, and then stay so', async () => {
  const join = [await freeAddress(), await freeAddress(), await freeAddress()].sort();
  const pages = [await freeAddress(), await freeAddress(), await freeAddress()];
  const directories = await Promise.all(join.map(temporaryDirectory));
  const start = async (at: number) =>
    closedAfterTest(await open(directories[at]!, { listen: join[at], http: pages[at], join, timeoutMs: 120_000 }));
  const page = (at: number, path: string) => fetch(`http://${pages[at]}${path}`);
  const tolerated = async (at: number) =>
    /^flotilla_cluster_tolerated_losses (\d+)$/m.exec(await (await page(at, '/metrics')).text())?.[1];
  const others = [start(1), start(2)];
  const founder = await start(0);
  expect(await (await page(0, '/readyz')).text()).toContain('the new cluster is not replicated yet');
  await founder.ready();
  await founder.put('ship', 'Endurance');
  await founder.close();

  const [second] = await Promise.all(others);
  expect(await second!.get('ship')).toBe('Endurance');
  await until(async () => (await page(1, '/readyz')).ok && (await page(2, '/readyz')).ok);
  expect(await tolerated(2)).toBe('0');
  await expect(second!.ready({ replicas: 3, timeoutMs: 500 })).rejects.toMatchObject({ code: 'deadlineExceeded' });
  await second!.close();
  await (await start(1)).ready();
  await until(async () => (await page(1, '/readyz')).ok);
  await start(0);
  await until(async () => (await tolerated(2)) === '1');
});

test('options that cannot be met are refused, and a closed database is never ready', async () => {
  await expect(open(await temporaryDirectory(), { join: anyPort })).rejects.toThrow('join needs listen');
  await expect(open(':memory:', { listen: anyPort })).rejects.toThrow('listen needs a directory');
  const untouched = await temporaryDirectory();
  await expect(open(untouched, { timeoutMs: -1 })).rejects.toThrow(/timeoutMs/i);
  expect(await readdir(untouched)).toEqual([]);
  const db = closedAfterTest(await open());
  await expect(db.ready({ replicas: 3 })).rejects.toThrow('open it with listen');
  await expect(db.ready({ replicas: 0 })).rejects.toMatchObject({ code: 'invalidArgument' });
  await expect(db.ready({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'cancelled' });
  await db.close();
  await expect(db.ready()).rejects.toMatchObject({ code: 'closed' });
});
