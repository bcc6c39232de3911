// What people's programs do beside the main job, with nothing installed but the package.
import { expect } from 'vitest';
import type { InstalledProject } from './installed-project.ts';

/** Prints what it has done. A timer that does not keep the process alive tells whether something else does. */
const forgetful = `
import { open } from 'flotilla';
const [how, shared] = process.argv.slice(2);
const db = await open('./forgotten', { shared: shared === 'shared' });
const runs = db.collection('runs');
if (how === 'end') {
  const lock = await db.locks.acquire('job');
  await lock.release();
  await runs.put('brief', 1, { ttlMs: 600_000, timeoutMs: Infinity });
  await db.transaction(async (tx) => void (await tx.in(runs).getForUpdate('n')));
  await db.queue('brief').work(async () => {}).close();
  await (await db.snapshot()).in(runs).count();
  for await (const change of runs.watch()) break;
  runs.increment('n').then((n) => console.log('run ' + n));
} else {
  setTimeout(() => { console.log('alive'); process.exit(); }, 500).unref();
  if (how === 'lock') await db.locks.acquire('held', { ttlMs: 1000 });
  else if (how === 'work') db.queue('jobs').work(async () => {});
  else for await (const change of runs.watch());
}
`;

export async function endsWithoutClose(project: InstalledProject): Promise<void> {
  await project.write('forgetful.mjs', forgetful);
  expect(await project.run('forgetful.mjs', 'end')).toEqual({ code: 0, output: 'run 1\n' });
  expect(await project.run('forgetful.mjs', 'end', 'shared')).toEqual({ code: 0, output: 'run 2\n' });
  for (const how of ['watch', 'work', 'lock']) {
    expect(await project.run('forgetful.mjs', how)).toEqual({ code: 0, output: 'alive\n' });
  }
}

/** A body of a test that needs timers to fire, and the fake date to count. `open`, `advance` and `assert` are the caller's. */
export const callsUnderFakeTimers = `
  const db = await open(directory);
  const keys = db.collection('keys', { values: 'structured' });
  const watch = keys.watch();
  await watch.next();
  await keys.put('a', { at: new Date(5) }, { ttlMs: 60_000 });
  assert.equal((await watch.next()).value.value.at.getTime(), 5);
  await watch.return();
  await Promise.all([1, 2, 3].map(() => db.transaction((tx) => tx.in(keys).increment('n'))));
  await db.locks.withLock('job', () => db.put('raw', 'x'));
  advance(61_000);
  assert.deepEqual(await keys.getMany(['a', 'n']), [undefined, 3]);
  await db.close();
`;

const faking = `
import assert from 'node:assert';
import { mock } from 'node:test';
const [when, directory] = process.argv.slice(2);
if (when === 'before') mock.timers.enable();
const { open } = await import('flotilla');
if (when === 'after') mock.timers.enable();
const advance = (ms) => mock.timers.tick(ms);
${callsUnderFakeTimers}
console.log('done');
`;

export async function runsUnderFakeTimers(project: InstalledProject): Promise<void> {
  await project.write('faking.mjs', faking);
  expect(await project.run('faking.mjs', 'before', './faked')).toEqual({ code: 0, output: 'done\n' });
  expect(await project.run('faking.mjs', 'after', ':memory:')).toEqual({ code: 0, output: 'done\n' });
}

/** The first worker holds the directory, and is killed while two others count. One of them has a lock and a watch from before. */
const workers = `
import cluster from 'node:cluster';
import { once } from 'node:events';
import { open } from 'flotilla';

if (cluster.isPrimary) {
  const start = async (role) => { const worker = cluster.fork({ ROLE: role }); await once(worker, 'message'); return worker; };
  const holder = await start('holder');
  const counters = await Promise.all([start('watcher'), start('counter')]);
  for (const worker of counters) worker.send('count');
  await once(counters[0], 'message');
  holder.process.kill('SIGKILL');
} else {
  const { ROLE } = process.env;
  const db = await open('./workers', { shared: true, timeoutMs: 60_000 });
  const hits = db.collection('hits');
  const lock = ROLE === 'watcher' && (await db.locks.acquire('job', { ttlMs: 60_000 }));
  const watch = lock && hits.watch();
  if (watch) await watch.next();
  process.send('ready');
  await once(process, 'message');
  for (let at = 0; at < 200; at += 1) {
    await hits.increment('n');
    if (at === 20) process.send('counting');
  }
  if (watch) {
    let seen = 0;
    for await (const { value } of watch) if (value !== ++seen || seen === 400) break;
    console.log([seen, await hits.get('n'), lock.isHeld, await db.locks.tryAcquire('job')].map(String).join(' '));
    await lock.release();
  }
  cluster.worker.disconnect();
}
`;

export async function sharesAmongWorkers(project: InstalledProject): Promise<void> {
  await project.write('workers.mjs', workers);
  expect(await project.run('workers.mjs')).toEqual({ code: 0, output: '400 400 true undefined\n' });
}

export async function namesTheBundlerSetting(project: InstalledProject): Promise<void> {
  await project.write('swallowed.mjs', "import { open } from 'flotilla';\nawait open('./swallowed');\n");
  await project.bundle('swallowed.mjs', (recipe) => recipe.replace('--external:classic-level', ''));
  expect((await project.run('out/swallowed.js')).output).toMatch(
    /native addon cannot be loaded.*serverExternalPackages/,
  );
}
