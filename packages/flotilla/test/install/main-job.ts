import type { ChildProcess } from 'node:child_process';
import { expect } from 'vitest';
import { findFreePorts } from '../../../test-harness/src/processes/free-ports.ts';
import { eventually, until } from '../../../test-harness/test/until.ts';
import type { InstalledProject } from './installed-project.ts';

const program = `
import { connect, open } from 'flotilla';
const db = process.argv[2] === 'open' ? await open('./inside') : await connect(process.argv[2]);
await db.put('from', 'a program');
const lock = await db.locks.acquire('job', { ttlMs: 5000 });
await new Promise((resolve) => setTimeout(resolve, 7000));
console.log(await db.get('from'), String(lock.isHeld));
await lock.release();
await db.close();
`;

const commonProgram = `
const { open } = require('flotilla');
const { create } = require('flotilla/coordination');
open().then(async (db) => {
  await db.put('a', 'b');
  console.log(await db.get('a'), typeof create);
  await db.close();
});
`;

/** What people do first: a node by a script of their own, put and get, a lock held past its ttl, stop, start, and the data are there. */
export async function doMainJob(project: InstalledProject): Promise<void> {
  const [grpc, http, scheduler] = await findFreePorts(3);
  const node = `flotilla-node --data-dir data --listen 127.0.0.1:${grpc} --http 127.0.0.1:${http} --scheduler-listen 127.0.0.1:${scheduler}`;
  await project.write(
    'package.json',
    JSON.stringify({ name: 'project', private: true, type: 'module', scripts: { node } }),
  );
  await project.write('program.mjs', program);
  await project.write('program.cjs', commonProgram);
  const address = `127.0.0.1:${scheduler}`;
  const flotilla = (...args: readonly string[]) => project.run('flotilla', '--scheduler', address, ...args);

  const first = project.startScript('node');
  await untilReady(http);
  expect(await flotilla('put', 'hello', 'world')).toEqual({ code: 0, output: '' });
  expect(await project.run('program.mjs', address)).toEqual({ code: 0, output: 'a program true\n' });
  await project.bundle('program.mjs');
  expect(await project.run('out/program.js', address)).toEqual({ code: 0, output: 'a program true\n' });
  await endsBySignal(first);

  const second = project.startScript('node');
  await untilReady(http);
  expect(await flotilla('get', 'hello')).toEqual({ code: 0, output: 'world' });
  await endsBySignal(second);

  expect(await project.run('program.mjs', 'open')).toEqual({ code: 0, output: 'a program true\n' });
  expect(await project.run('program.cjs')).toEqual({ code: 0, output: 'b function\n' });
}

async function untilReady(port: number | undefined): Promise<void> {
  await eventually(async () => expect((await fetch(`http://127.0.0.1:${port}/readyz`)).ok).toBe(true));
}

/** SIGTERM to npm ends the node. The node shares npm's output, which closes once both have ended. */
async function endsBySignal(npm: ChildProcess): Promise<void> {
  npm.kill('SIGTERM');
  await until(() => npm.stdout?.closed);
}
