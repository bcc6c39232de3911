import { chmod, chown, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, type TestContext, test } from 'vitest';
import { buildPreviousRelease } from '../../../../test/compat/src/released-build.ts';
import { open } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

// A shared directory beside the command line, processes of the previous release, and processes of another user.

const built = (path: string) => fileURLToPath(new URL(`../../dist/${path}`, import.meta.url));
const patience = { timeoutMs: 60_000 };
const share = async (directory: string) => closedAfterTest(await open(directory, { shared: true, ...patience }));

function start(...args: readonly string[]): ProcessUnderTest {
  const child = new ProcessUnderTest('process', args, { environment: { FLOTILLA_TIMEOUT_MS: '60000' } });
  onTestFinished(async () => void (await child.stop('SIGKILL')));
  return child;
}

function startCommand(directory: string, line: string): ProcessUnderTest {
  return start(built('bin/flotilla.js'), '--data-dir', directory, ...line.split(' '));
}

/** The output of a command that has to end with `code`, or its errors if that is not 0. */
async function command(directory: string, line: string, code = 0): Promise<string> {
  const ended = await startCommand(directory, line).ended;
  expect(ended.code, `${line}: ${ended.errors}`).toBe(code);
  return code === 0 ? ended.output.toString() : ended.errors;
}

/** Starts a module that has `open` of the package at `entry`, and `directory`. It stays until it is stopped. */
function startProgram(entry: string, directory: string, body: string): ProcessUnderTest {
  const head = `import { open } from '${pathToFileURL(entry)}'; const directory = process.argv[1]; setInterval(() => {}, 1e6);`;
  return start('--input-type=module', '--eval', head + body, directory);
}

test('the commands for data work on a directory that a program shares', async () => {
  const root = await temporaryDirectory();
  const directory = join(root, 'data');
  const db = await share(directory);
  const run = (line: string) => command(directory, line);
  await writeFile(join(root, 'users.csv'), 'key,value\nada,"{""team"":""red""}"\n');
  await writeFile(join(root, 'operations'), 'put alice 70\n');
  await Promise.all([
    run('put ship Endurance'),
    run(`load ${join(root, 'users.csv')} --in users`),
    run(`txn ${join(root, 'operations')}`),
    run('queue add mails 7 --id welcome'),
    run('config set limit 10'),
    run('index create team --on team --in users'),
  ]);
  expect(await db.get('ship')).toBe('Endurance');
  expect(await db.transaction((tx) => tx.get('alice'))).toBe('70');
  expect(await db.queue('mails').counts()).toMatchObject({ waiting: 1 });
  const outputs = await Promise.all([
    run('export - --in users'),
    run('index get team red --in users --keys-only'),
    run('config get limit'),
    run(`lock nightly -- ${process.execPath} -p process.env.FLOTILLA_FENCING_TOKEN>0`),
    run(`backup ${join(root, 'monday.backup')} --json`),
  ]);
  expect(outputs).toEqual([
    expect.stringContaining('ada,'),
    'ada\n',
    expect.stringMatching(/^10/),
    'true\n',
    expect.stringMatching(/"pairs":[1-9]/),
  ]);
});

test('a command holds a closed directory only until a program comes, and never takes over from one', async () => {
  const directory = await temporaryDirectory();
  expect(await command(join(directory, 'typo'), 'queue list', 64)).toContain('does not exist');
  expect(await command(directory, 'put a 1', 64)).toContain('is not a data directory');
  await (await open(directory)).close();
  const watch = startCommand(directory, 'watch --in keys');
  await watch.heard(/^current/);
  expect(await command(directory, 'queue add mails 7 --id welcome')).toBe('welcome\n');

  const first = await share(directory);
  // The program could not go on if it depended on the command.
  if (process.platform !== 'win32') watch.signal('SIGSTOP');
  await first.collection('keys').put('first', 1);
  expect(await first.queue('mails').counts()).toMatchObject({ waiting: 1 });
  if (process.platform !== 'win32') watch.signal('SIGCONT');
  await watch.heard(/first/);
  await first.close();

  const alone = await open(directory);
  expect(await command(directory, 'queue list --timeout-ms 500', 73)).toContain('does not share it');
  await alone.collection('keys').put('alone', 2);
  await alone.close();
  await share(directory);
  await watch.heard(/alone/);
});

test('flotilla console serves the pages, the data and the metrics of a directory', async () => {
  const directory = await temporaryDirectory();
  const db = await share(directory);
  await db.queue('mails').add('hello');
  const served = startCommand(directory, 'console --read-only --timeout-ms 10000');
  await served.heard(/^http:\/\/127\.0\.0\.1:\d+\/\n/);
  const ask = (path: string, init?: RequestInit) => fetch(served.output.trim() + path, init);
  expect(await (await ask('')).text()).toContain('<body data-directory>');
  expect(await (await ask('api/queues')).json()).toMatchObject({ queues: [{ name: 'mails', waiting: 1 }] });
  expect(await (await ask('metrics')).text()).toMatch(/^flotilla_store_regions \d[\s\S]*^flotilla_queue_jobs\{/m);
  expect((await ask('api/data/put', { method: 'POST', headers: { 'x-flotilla-console': '1' } })).status).toBe(403);
  const port = new URL(served.output).port;
  expect(await command(directory, `console --port ${port}`, 72)).toContain('the address is in use');
  await db.close();
  const withoutHolder = await ask('metrics');
  expect(withoutHolder.status).toBe(503);
  expect(await withoutHolder.text()).toContain('no process that holds the directory');
  if (process.platform !== 'win32') expect(await served.stop()).toMatchObject({ code: 0, errors: '' });
});

const formatOf = async (directory: string) => JSON.parse(await readFile(join(directory, 'FLOTILLA'), 'utf8')).format;

async function previousEntry(context: TestContext): Promise<string> {
  const { root } =
    (await buildPreviousRelease()) ?? context.skip('the history of this checkout does not have release 0.9');
  return join(root, 'packages/flotilla/dist/main/index.js');
}

test('release 0.9 opens its directory after the command has, and no more after a program has', async (context) => {
  const entry = await previousEntry(context);
  const directory = await temporaryDirectory();
  const body = "const db = await open(directory); await db.put('a', 'b'); await db.close(); process.exit();";
  const runPrevious = () => startProgram(entry, directory, body).ended;
  expect(await runPrevious()).toMatchObject({ code: 0 });
  expect(await command(directory, 'get a')).toMatch(/^b/);
  expect(await runPrevious()).toMatchObject({ code: 0 });
  await (await open(directory, patience)).close();
  expect(await runPrevious()).toMatchObject({ code: 1, errors: expect.stringContaining('the directory has format 7') });
});

test('a directory keeps its format while a process of release 0.9 may have to take it over', async (context) => {
  const entry = await previousEntry(context);
  const directory = await temporaryDirectory();
  const startPrevious = async () => {
    const body =
      "await (await open(directory, { shared: true, timeoutMs: 60_000 })).put('a', 'b'); console.log('open');";
    const program = startProgram(entry, directory, body);
    await program.heard(/open/);
    return program;
  };
  const first = await startPrevious();
  const db = await share(directory);
  await first.stop('SIGKILL');
  await db.put('c', 'd');
  const second = await startPrevious();
  expect(await formatOf(directory)).toBe(6);
  await second.stop('SIGKILL');
  await expect.poll(() => formatOf(directory), { timeout: 60_000 }).toBe(7);
});

test('a process of release 0.9 is a client, takes over, and serves this version', async (context) => {
  const directory = await temporaryDirectory();
  const entry = await previousEntry(context);
  const first = startProgram(entry, directory, "await open(directory, { shared: true }); console.log('open');");
  await first.heard(/open/);
  const holder = await share(directory);
  await first.stop('SIGKILL');
  await holder.get('first');
  const earlier = startProgram(
    entry,
    directory,
    `const db = await open(directory, { shared: true, timeoutMs: 60_000 });
    await db.locks.acquire('job', { ttlMs: 600_000 });
    for await (const { type, key, value } of db.collection('asked').watch()) {
      if (type === 'put') await db.put(key, value);
      console.log(key ?? type);
    }`,
  );
  await earlier.heard(/current/);
  await holder.collection('asked').put('first', 'as a client');
  await earlier.heard(/first/);
  await holder.close();

  const client = closedAfterTest(await open(directory, { shared: true, hold: false, ...patience }));
  const watch = client.collection('asked').watch();
  await watch.next();
  await client.collection('asked').put('second', 'as the holder');
  expect((await watch.next()).value).toMatchObject({ key: 'second' });
  await watch.return?.();
  await earlier.heard(/second/);
  expect([await client.get('first'), await client.get('second')]).toEqual(['as a client', 'as the holder']);
  expect(await client.locks.tryAcquire('job')).toBeUndefined();
  await client.queue('mails').add('hello');
  expect(await client.metrics()).toContain('flotilla_queue_jobs{queue="mails",state="waiting"} 1');
  expect(await command(directory, 'get second')).toMatch(/^as the holder/);
  await client.close();
});

test.skipIf(process.geteuid?.() !== 0)("killed processes of root's do not lock the owner out", async () => {
  const user = 65_534;
  const root = await temporaryDirectory();
  const directory = join(root, 'data');
  await chmod(root, 0o755);
  await mkdir(directory);
  await chown(directory, user, user);
  // The user may be unable to read the checkout, so the program loads its modules as root, on another database.
  const startOwner = () =>
    startProgram(
      built('main/index.js'),
      directory,
      `const other = await open(directory + '-' + process.pid, { shared: true });
      await other.collection('runs').increment('n');
      await other.close();
      process.setgid(${user});
      process.setuid(${user});
      const db = await open(directory, { shared: true, timeoutMs: 60_000 });
      console.log('run', await db.collection('runs').increment('n'));`,
    );
  const owner = startOwner();
  await owner.heard(/run 1/);
  const script = await share(directory);
  const watch = startCommand(directory, 'watch --in runs');
  await watch.heard(/^current/);
  expect(await script.collection('runs').increment('n')).toBe(2);
  await owner.stop('SIGKILL');

  await expect(script.get('a', { timeoutMs: 500 })).rejects.toThrow();
  await expect(open(directory, { shared: true, timeoutMs: 50 })).rejects.toThrow(`run this as user ${user}`);
  expect(await command(directory, 'queue list', 77)).toContain(`run the command as user ${user}`);
  expect(await command(directory, 'get n --in runs')).toMatch(/^2/);
  await watch.stop('SIGKILL');
  for (const name of await readdir(directory, { recursive: true })) {
    expect({ name, uid: (await stat(join(directory, name))).uid }).toEqual({ name, uid: user });
  }
  // A socket of root's is left over.
  await chown(join(directory, 'shared2.sock'), 0, 0);
  const restarted = startOwner();
  await restarted.heard(/run 3/);
  expect(await script.collection('runs').get('n')).toBe(3);
  await script.close();
  await restarted.stop('SIGKILL');
  await expect(open(directory)).rejects.toThrow(`belongs to user ${user}`);
});

test.each([
  ['watch', 'users.watch({}, { after: version })'],
  ['feed', 'db.changes([{ collection: users }], { after: cursor })'],
])('a process that only resumes a %s stays for it, and ends with it', async (_, call) => {
  const directory = await temporaryDirectory();
  const db = await share(directory);
  const users = db.collection('users');
  const version = await users.put('ada', 1);
  const feed = db.changes([{ collection: users }]);
  const { cursor } = (await feed.next()).value;
  await feed.return?.();
  await users.put('grace', 2);
  const program = `
    import { open } from '${pathToFileURL(built('main/index.js'))}';
    const [directory, version, cursor] = process.argv.slice(1);
    const db = await open(directory, { shared: true, timeoutMs: 60_000 });
    const users = db.collection('users');
    for await (const item of ${call}) {
      console.log((item.changes?.[0] ?? item).key);
      break;
    }`;
  const { code, output } = await start('--input-type=module', '--eval', program, directory, version, cursor).ended;
  expect({ code, output: output.toString() }).toEqual({ code: 0, output: 'grace\n' });
});
