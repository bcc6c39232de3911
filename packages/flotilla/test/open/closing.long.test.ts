import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { findFreePorts } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../databases.ts';

const levelEntry = new URL('../../dist/main/level.js', import.meta.url).href;
const entry = new URL('../../dist/main/index.js', import.meta.url).href;

/** Runs a program that has to end by itself. `left` are the timers and sockets that would keep it alive after its last line. */
async function run(body: string) {
  const program = `
    const { open } = await import(${JSON.stringify(entry)});
    const directory = ${JSON.stringify(await temporaryDirectory())};
    const result = { warnings: [] };
    process.on('warning', ({ code, message }) => code === 'FLOTILLA_CLOSE_INCOMPLETE' && result.warnings.push(message));
    const holdEverything = async (db) => {
      await db.services.register({ name: 'web', instanceId: 'web-1', address: '127.0.0.1:1' });
      await db.election('cron').campaign('me');
      await db.queue('jobs').add(null);
      await new Promise((running) => db.queue('jobs').work(() => new Promise(() => running())));
      await db.collection('kept').put('key', 'acknowledged');
    };
    ${body}
    result.left = process.getActiveResourcesInfo().filter((name) => /Timeout|TCPServer/.test(name));
    console.log(JSON.stringify(result));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  return JSON.parse(stdout);
}

test('the last of three replicas gives up on its majority, says what it leaves, and leaves its process free', async () => {
  const join = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const { left, warnings } = await run(`
    const join = ${JSON.stringify(join)};
    const all = await Promise.all(join.map((listen, at) => open(directory + '/' + at, { listen, join })));
    await all[0].ready({ replicas: 3 });
    await holdEverything(all[2]);
    await all[0].close();
    await all[1].close();
    all[2].collection('kept').put('key', 'under way').catch(() => {});
    await all[2].close();`);
  expect(warnings).toEqual([expect.stringMatching(/job of the queue 'jobs'.*"cron".*"web-1".*does not answer/)]);
  expect(left).toEqual([]);
});

test.each([
  ['alone', '{}', '{ timeoutMs: 0 }'],
  ['shared', '{ shared: true }', '{ signal: AbortSignal.abort() }'],
  ['with a node', "{ listen: '127.0.0.1:0' }", '{ timeoutMs: 0 }'],
])('a close without any time keeps what was acknowledged: %s', async (_name, options, limits) => {
  const { kept, left, warnings } = await run(`
    const db = await open(directory, ${options});
    await holdEverything(db);
    await db.close(${limits});
    const again = await open(directory);
    result.kept = await again.collection('kept').get('key');
    await again.close();`);
  expect({ kept, left, warnings }).toEqual({
    kept: 'acknowledged',
    left: [],
    warnings: [expect.stringContaining("a job of the queue 'jobs'")],
  });
});

test('calls that wait for the holder of a shared directory hold up no close, and end with the database', async () => {
  const { code, left, warnings } = await run(`
    const holder = await open(directory, { shared: true });
    const db = await open(directory, { shared: true, hold: false });
    const { FlotillaLevel } = await import(${JSON.stringify(levelEntry)});
    const level = new FlotillaLevel(db, 'ships');
    await level.open();
    await holder.close();
    level.get('key').catch(() => {});
    await level.close({ timeoutMs: 50 });
    const call = db.transaction(async (tx) => tx.get('key')).catch((error) => error.code);
    await db.close();
    result.code = await call;`);
  expect({ code, left }).toEqual({ code: 'closed', left: [] });
  expect(warnings).toEqual([expect.stringContaining('the Level database "ships"')]);
});
