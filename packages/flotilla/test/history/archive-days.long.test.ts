import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { ArchiveCalls } from '@flotilla/archive/calls';
import { restoreNames } from '@flotilla/engine';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Database, type OpenOptions, open, restore } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

// The simulation plays an operator's days in virtual time. These are the parts of them that need real directories and processes.

const entry = new URL('../../dist/main/index.js', import.meta.url).href;
const openAt = async (path: string, options: OpenOptions = {}) =>
  closedAfterTest(await open(path, { timeoutMs: 60_000, ...options }));
const countOf = (db: Database) => db.collection('orders').count();

/** A directory for a test, with the path of an archive in it. */
async function place() {
  const root = await temporaryDirectory();
  return { root, at: (name: string) => join(root, name), archive: join(root, 'archive') };
}

/** The texts of the process's warnings from now on. */
function warningTexts(): string[] {
  const texts: string[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => void texts.push(String(text)));
  onTestFinished(() => spy.mockRestore());
  return texts;
}

/** Opens a database, adds an order, and closes it. Resolves with the number of its orders. */
async function addOrder(path: string, options: OpenOptions): Promise<number> {
  const db = await openAt(path, options);
  const count = (await countOf(db)) + 1;
  await db.collection('orders').put(String(count), count);
  await db.close();
  return count;
}

/** As `addOrder`, for a database whose archive does not get the order. */
async function addUnarchivedOrder(path: string, options: OpenOptions, code = 'archiveInUse'): Promise<void> {
  const db = await open(path, { timeoutMs: 60_000, ...options });
  await db.collection('orders').put(String((await countOf(db)) + 1), 0);
  await expect(db.close()).rejects.toMatchObject({ code });
}

function startProgram(text: string): ProcessUnderTest {
  const child = new ProcessUnderTest('program', [
    '--input-type=module',
    '--eval',
    text.replace("'flotilla'", `'${entry}'`),
  ]);
  onTestFinished(async () => void (await child.stop('SIGKILL')));
  return child;
}

/** The program under a heading of the manual, for a machine whose disk is the directory `disk`. */
async function recipe(heading: string, disk: string, archive: string): Promise<string> {
  const page = await readFile(new URL('../../docs/backup.md', import.meta.url), 'utf8');
  const [, program] = /```ts\n(.*?)```/s.exec(page.slice(page.indexOf(`## ${heading}`))) ?? [];
  return (program as string).replaceAll("'./", `'${disk}/`).replaceAll('s3://bucket/shop', archive);
}

test("the manual's recipes: a first deploy, one that overlaps, one after a kill, and a drill", async () => {
  const { archive, at } = await place();
  const serve = `setInterval(() => {}, 1e6); const orders = db.collection('orders');
    const add = async () => { const count = await orders.count(); await orders.put(String(count), 1); console.log('orders: ' + (count + 1)); };
    process.on('SIGUSR2', add); await add();`;
  const deploy = async (disk: string) =>
    startProgram((await recipe('Deploying on an ephemeral disk', at(disk), archive)) + serve);
  const first = await deploy('first');
  await first.heard(/orders: 1/);

  const refused = await (await deploy('second')).ended;
  expect(refused.errors).toMatch(/archiveInUse/);
  expect(existsSync(at('second'))).toBe(false);
  const second = await deploy('second');
  first.signal('SIGUSR2');
  await first.heard(/orders: 2/);
  await first.stop('SIGTERM');
  await second.heard(/orders: 3/);

  const drill = async (disk: string) =>
    (await startProgram(await recipe('Testing a restore', at(disk), archive)).ended).output.toString();
  let drills = 0;
  await expect.poll(() => drill(`drill ${drills++}`), { timeout: 60_000 }).toMatch(/^3 orders as of 2/);
  await second.stop('SIGKILL');
  await (await deploy('third')).heard(/orders: 4/);
});

test.each([{}, { shared: true }, { listen: '127.0.0.1:0' }])(
  'with %j an empty disk is restored, or refused without a trace',
  async (options) => {
    const { archive, at } = await place();
    warningTexts();
    await addOrder(at('old'), { archive });
    await mkdir(at('new'));
    await writeFile(join(at('new'), '.gitkeep'), '');
    await expect(openAt(at('new'), { ...options, archive })).rejects.toMatchObject({ code: 'archiveInUse' });
    expect(await readdir(at('new'))).toEqual(['.gitkeep']);
    const opening = () => openAt(at('new'), { ...options, archive: { url: archive, restore: 'ifEmpty' } });
    const all = await Promise.all('shared' in options ? [opening(), opening(), opening()] : [opening()]);
    for (const db of all) expect(await countOf(db)).toBe(1);
  },
);

test('of two instances that start at once one serves, and the other leaves nothing behind', async () => {
  const { archive: url, at } = await place();
  warningTexts();
  for (const round of ['first', 'second']) {
    const names = [`${round} a`, `${round} b`];
    const opening = (name: string) => open(at(name), { archive: { url, restore: 'ifEmpty' } });
    const outcomes = await Promise.allSettled(names.map(opening));
    for (const outcome of outcomes) if (outcome.status === 'fulfilled') await outcome.value.close();
    expect(outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? outcome.reason.code : []))).toEqual([
      'archiveInUse',
    ]);
    expect(names.map((name) => existsSync(at(name)))).toEqual(outcomes.map(({ status }) => status === 'fulfilled'));
  }
});

test('an overtaken copy catches up if it was never opened, and is refused otherwise', async () => {
  const { archive, at } = await place();
  warningTexts();
  await addOrder(at('old'), { archive });
  await Promise.all(['unused', 'used'].map((name) => restore(archive, at(name))));
  await (await openAt(at('used'))).close();
  await addOrder(at('old'), { archive });
  await expect(openAt(at('used'), { archive })).rejects.toThrow(/has writes that this restored copy lacks/);
  expect(await countOf(await openAt(at('used')))).toBe(1);
  expect(await addOrder(at('unused'), { archive })).toBe(3);
  expect((await readdir(at('unused'))).filter((name) => /restor/i.test(name))).toEqual([]);
});

test.each([{}, { shared: true }, { listen: '127.0.0.1:0' }])(
  'with %j a database that has lost its archive serves, and takes it back; a trial takes none',
  async (options) => {
    const { archive, at } = await place();
    const warnings = warningTexts();
    await addOrder(at('production'), { archive });
    await restore(archive, at('trial'), { trial: true });
    await addOrder(at('trial'), { ...options, archive });
    const notes = warnings.splice(0).filter((text) => !/holds the shared directory/.test(text));
    expect(notes).toEqual([expect.stringMatching(/restored for a trial/)]);
    await restore(archive, at('staging'));
    expect(await addOrder(at('staging'), { archive })).toBe(2);
    expect(warnings.splice(0)).toEqual([expect.stringMatching(/has taken over/)]);

    await addUnarchivedOrder(at('production'), { ...options, archive });
    const [, takeOver] = /takeOver: '(.+?)'/.exec(warnings.join()) ?? [];
    expect(await addOrder(at('production'), { ...options, archive: { url: archive, takeOver } })).toBe(3);
    await restore(archive, at('latest'));
    expect(await countOf(await openAt(at('latest')))).toBe(3);
  },
);

test.each([
  { when: 'closed', options: {} },
  { when: 'open', options: {} },
  { when: 'closed', options: { listen: '127.0.0.1:0' } },
])('a copy of the $when directory leaves a running database its archive, with $options', async ({ options, when }) => {
  const { archive, at } = await place();
  const warnings = warningTexts();
  await addOrder(at('production'), { ...options, archive });
  if (when === 'closed') await cp(at('production'), at('staging'), { recursive: true });
  const production = await openAt(at('production'), { ...options, archive });
  if (when === 'open') await cp(at('production'), at('staging'), { recursive: true });
  await addUnarchivedOrder(at('staging'), { ...options, archive });
  expect(warnings.splice(0)[0]).toMatch(/^This database serves without an archive.*may still be running/);
  await production.collection('orders').put('of production', 0);
  await production.close();
  expect(warnings).toEqual([]);
  await restore(archive, at('latest'));
  expect(await (await openAt(at('latest'))).collection('orders').get('of production')).toBe(0);
});

test('a copy of the directory says that it takes the archive, and the original is told what each way on loses', async () => {
  const { archive, at } = await place();
  const warnings = warningTexts();
  await addOrder(at('production'), { archive });
  await cp(at('production'), at('copy'), { recursive: true });
  await addOrder(at('copy'), { archive });
  await addOrder(at('copy'), { archive });
  expect(warnings.splice(0)).toEqual([expect.stringMatching(/is a copy or was moved, and has taken over the archive/)]);

  await addUnarchivedOrder(at('production'), { archive });
  const [told = ''] = warnings;
  expect(told).toMatch(/archive has newer writes, up to .*, which this database lacks.*empty directory.*takeOver/);
  expect(warnings.join()).not.toMatch(/is behind/);
  const [, takeOver, time = ''] = /takeOver: '(.+?)'.*a restore to (\S+)/.exec(told) ?? [];
  await (await openAt(at('production'), { archive: { url: archive, takeOver } })).close();
  await restore(archive, at('of the copy'), { at: new Date(time) });
  expect(await countOf(await openAt(at('of the copy')))).toBe(3);
});

test('a restored copy is refused while an idle database has its archive in a directory', async () => {
  const { archive, at } = await place();
  await addOrder(at('production'), { archive });
  await openAt(at('production'), { archive });
  await restore(archive, at('staging'));
  await expect(openAt(at('staging'), { archive })).rejects.toMatchObject({ code: 'archiveInUse' });
});

test('no archive is begun in the place of a missing mount, until the operator asks for one', async () => {
  const { at } = await place();
  const archive = join(at('mnt'), 'shop');
  const warnings = warningTexts();
  await addOrder(at('data'), { archive });
  await rm(archive, { recursive: true });
  await addUnarchivedOrder(at('data'), { archive, timeoutMs: 3_000 }, 'archiveUnavailable');
  expect(await readdir(at('mnt'))).toEqual([]);
  const [, takeOver] = /missing or empty.*takeOver: '(.+?)'/.exec(warnings.splice(0).join()) ?? [];
  await addOrder(at('data'), { archive: { url: archive, takeOver } });
  expect(warnings).toEqual([expect.stringMatching(/has begun a new archive/)]);
  await restore(archive, at('latest'));
  expect(await countOf(await openAt(at('latest')))).toBe(3);
});

test.each(['exists', 'is absent'])(
  'half a restore into a directory that %s is never opened, and goes on with its moment',
  async (state) => {
    const { archive, at, root } = await place();
    const directory = at('restored');
    await addOrder(at('data'), { archive });
    if (state === 'exists') await mkdir(directory);
    const onProgress = "onProgress: () => process.kill(process.pid, 'SIGKILL')";
    await startProgram(
      `import { restore } from 'flotilla'; await restore('${archive}', '${directory}', { at: '0s', ${onProgress} });`,
    ).ended;
    await addOrder(at('data'), { archive });
    for (const options of [
      {},
      { listen: '127.0.0.1:0' },
      { archive },
      { archive: { url: archive, restore: 'ifEmpty' } } as const,
    ]) {
      await expect(openAt(directory, options)).rejects.toThrow(/^(?!.*damaged).*run (the|that) restore again/);
    }
    await restore(archive, directory, { at: '0s' });
    expect(await countOf(await openAt(directory))).toBe(1);
    expect((await readdir(root)).sort()).toEqual(['archive', 'data', 'restored']);
  },
);

test('a restore that was killed while it moved its database is not opened, and is repeated', async () => {
  const { archive, at } = await place();
  warningTexts();
  await addOrder(at('data'), { archive });
  const workplace = join(at('half'), '.flotilla-restoring');
  await restore(archive, join(workplace, 'db'));
  await writeFile(join(workplace, 'MOVING'), '');
  await rename(join(workplace, 'db', 'kv'), join(at('half'), 'kv'));
  await expect(openAt(at('half'))).rejects.toThrow(/run the restore again/);
  expect(await countOf(await openAt(at('half'), { archive: { url: archive, restore: 'ifEmpty' } }))).toBe(1);
});

test('a start that was killed leaves a copy that catches up unless it has served since, and no report of lost writes', async () => {
  const { archive, at } = await place();
  const options = { archive: { url: archive, restore: 'ifEmpty' } } as const;
  const warnings = warningTexts();
  await addOrder(at('first'), options);
  // The note of the takeover comes when the first file is stored, and before the full backup.
  const dying = "process.emitWarning = () => process.kill(process.pid, 'SIGKILL');";
  await startProgram(
    `import { open } from 'flotilla'; ${dying} await open('${at('killed')}', ${JSON.stringify(options)});`,
  ).ended;
  await cp(at('killed'), at('served'), { recursive: true });
  expect(await addOrder(at('second'), options)).toBe(2);
  expect(await addOrder(at('killed'), options)).toBe(3);
  expect(warnings.filter((text) => !/has taken over/.test(text))).toEqual([]);

  // Release 0.5 serves, and leaves the note of the unused copy where it is.
  const notePath = join(at('served'), restoreNames.unused);
  const note = await readFile(notePath);
  const earlier = await openAt(at('served'));
  await earlier.collection('orders').put('only here', 1);
  await earlier.close();
  await writeFile(notePath, note);
  await open(at('served'), options)
    .then((db) => db.close())
    .catch((error) => expect(error).toMatchObject({ name: 'BackupError' }));
  expect(await (await openAt(at('served'))).collection('orders').get('only here')).toBe(1);
});

test('a node on a restored copy serves only once the archive has its full backup', async () => {
  const { archive, at } = await place();
  warningTexts();
  await addOrder(at('first'), { archive });
  await restore(archive, at('copy'));
  const flush = vi.spyOn(ArchiveCalls.prototype, 'flush');
  onTestFinished(() => flush.mockRestore());
  await openAt(at('copy'), { listen: '127.0.0.1:0', archive: { url: archive, restore: 'ifEmpty' } });
  expect(flush.mock.settledResults[0]?.value?.fullBackupMs).toBeGreaterThan(0);
});

test('a restore that is killed at its first request guards its directory, and keeps its moment', async () => {
  const { archive, at } = await place();
  await addOrder(at('data'), { archive });
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const variables = JSON.stringify({
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'secret',
  });
  const program = startProgram(
    `import { restore } from 'flotilla'; Object.assign(process.env, ${variables}); await restore('s3://bucket/shop', '${at('restored')}', { at: '0s' });`,
  );
  await once(server, 'request');
  await program.stop('SIGKILL');
  await addOrder(at('data'), { archive });
  await expect(openAt(at('restored'))).rejects.toMatchObject({ code: 'restoreRefused' });
  await restore(archive, at('restored'), { at: '0s' });
  expect(await countOf(await openAt(at('restored')))).toBe(1);
});

test.each([{}, { shared: true }])(
  'with %j a script that does not close fails if its archive lacks writes',
  async (options) => {
    const { archive, at } = await place();
    warningTexts();
    const script = `import { open } from 'flotilla';
    const db = await open(${JSON.stringify(at('data'))}, ${JSON.stringify({ ...options, archive })});
    await db.put('key', 'value');`;
    expect(await startProgram(script).ended).toMatchObject({ code: 0 });
    await restore(archive, at('staging'));
    await addOrder(at('staging'), { archive });
    expect(await startProgram(script).ended).toMatchObject({ code: 1, errors: expect.stringMatching(/archiveInUse/) });
  },
);

test("a node that cannot write the cluster's archive stops with a failure, also without the option", async () => {
  const { archive, at } = await place();
  warningTexts();
  const listen = '127.0.0.1:0';
  await addOrder(at('data'), { listen, archive });
  await restore(archive, at('staging'));
  await addOrder(at('staging'), { archive });
  const db = await open(at('data'), { listen });
  await expect.poll(() => vi.mocked(process.emitWarning).mock.lastCall?.[0], { timeout: 60_000 }).toMatch(/takeOver/);
  await expect(db.close()).rejects.toMatchObject({ code: 'archiveIncomplete', exitCode: 69 });
});

test.each([{}, { shared: true }, { listen: '127.0.0.1:0' }])(
  'archive: undefined is refused once the directory has written an archive, with %o',
  async (options) => {
    const { archive, at } = await place();
    const unset = { ...options, archive: undefined };
    await addOrder(at('production'), unset);
    await addOrder(at('production'), { ...options, archive });
    await expect(open(at('production'), unset)).rejects.toThrow(`this database has the archive ${archive}`);
    await restore(archive, at('copy'));
    expect(await addOrder(at('production'), options)).toBe(3);
    expect(await addOrder(at('copy'), unset)).toBe(3);
  },
);
