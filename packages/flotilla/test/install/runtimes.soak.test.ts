import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startNode } from '../databases.ts';
import { InstalledProject } from './installed-project.ts';

// Bun and Deno take 250 MB together, so that they are installed into this test's project and not into the checkout.

const runtimes = [
  { name: 'bun', version: '1.5.0', flags: ['--no-install'] },
  { name: 'deno', version: '2.9.6', flags: ['run', '--allow-all'] },
];

const program = `
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, open } from 'flotilla';

const [how, where] = process.argv.slice(2);
const db = how === 'connect' ? await connect(where) : await open(where);
await db.put('a', '1');
await db.put('b', '2');
for await (const { key, value } of db.scan({ reverse: true })) console.log(key, value);
await db.transaction(async (tx) => tx.put('count', String(Number((await tx.get('count')) ?? 0) + 1)));
console.log('count', await (await db.snapshot()).get('count'));

const watch = db.config.watch('colour');
await watch.ready();
await db.config.set('colour', 'blue');
console.log('watched', (await watch.next()).value.newValue);
await watch.close();

// The lease thread starts more than a ttl after this one, so that clocks which start at zero are that far apart.
if (how === 'connect') await sleep(3000);
const lock = await db.locks.acquire('job', { ttlMs: 3000 });
await sleep(4500);
console.log('held', String(lock.isHeld), 'free', String((await db.locks.tryAcquire('job')) !== undefined));
await lock.release();
// The lease thread ends by itself a second after its last lease.
if (how === 'connect') await sleep(2000);
await db.close();
`;

const outputOf = (count: number) => `b 2\na 1\ncount ${count}\nwatched blue\nheld true free false\n`;

let project: InstalledProject;
let obstacle: string | undefined;
beforeAll(async () => {
  project = await InstalledProject.create();
  await project.lockVersions();
  obstacle = await project.install((await project.pack()).tarball);
  for (const { name, version } of runtimes) obstacle ??= await project.install(`${name}@${version}`);
  await project.write('program.mjs', program);
}, 900_000);
afterAll(() => project?.remove(), 120_000);

describe.for(runtimes)('the main job on $name', ({ name, flags }) => {
  function run(...args: readonly string[]): Promise<{ readonly stdout: string; readonly stderr: string }> {
    const { directory } = project;
    const cache = join(directory, 'cache');
    const caches = { DENO_DIR: cache, BUN_RUNTIME_TRANSPILER_CACHE_PATH: cache };
    const env = { PATH: process.env['PATH'], DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', ...caches };
    const options = { cwd: directory, env, timeout: 100_000, shell: process.platform === 'win32' };
    return promisify(execFile)(join('node_modules', '.bin', name), [...flags, 'program.mjs', ...args], options);
  }

  test('in memory', async ({ skip }) => {
    if (obstacle !== undefined) skip(obstacle);
    expect(await run('open')).toEqual({ stdout: outputOf(1), stderr: '' });
  });

  test('on disk, and again after reopening', async ({ skip }) => {
    if (obstacle !== undefined) skip(obstacle);
    expect(await run('open', `data-${name}`)).toEqual({ stdout: outputOf(1), stderr: '' });
    expect(await run('open', `data-${name}`)).toEqual({ stdout: outputOf(2), stderr: '' });
  });

  test('against a node', async ({ skip }) => {
    if (obstacle !== undefined) skip(obstacle);
    const node = await startNode();
    expect(await run('connect', node.addresses.scheduler)).toEqual({ stdout: outputOf(1), stderr: '' });
  });
});
