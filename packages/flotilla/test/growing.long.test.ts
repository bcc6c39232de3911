import { once } from 'node:events';
import { readdir, rm } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { writeCheckedFile } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { connect, type Database, open } from '../src/index.ts';
import { closedAfterTest, temporaryDirectory } from './databases.ts';

const anyPort = '127.0.0.1:0';

async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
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

test('a database grows from one process to three nodes, and outlasts the first', { timeout: 120_000 }, async () => {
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
  const second = closedAfterTest(await open(await temporaryDirectory(), { listen: anyPort, join: listen }));
  closedAfterTest(await open(await temporaryDirectory(), { listen: anyPort, join: [listen] }));
  await first.ready({ replicas: 3 });
  await using remote = await connect(listen);
  await remote.ready({ replicas: 3 });
  await remote.close();

  await first.close();
  await checkStage(second);
  await expect(open(directory)).rejects.toThrow('one node of a larger cluster');
});

test('options that cannot be met are refused, and a closed database is never ready', async () => {
  await expect(open(await temporaryDirectory(), { join: anyPort })).rejects.toThrow('join needs listen');
  await expect(open(undefined, { listen: anyPort })).rejects.toThrow('listen needs a directory');
  const db = closedAfterTest(await open());
  await expect(db.ready({ replicas: 3 })).rejects.toThrow('open it with listen');
  await expect(db.ready({ replicas: 0 })).rejects.toMatchObject({ code: 'invalidArgument' });
  await expect(db.ready({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'cancelled' });
  await db.close();
  await expect(db.ready()).rejects.toMatchObject({ code: 'closed' });
});
