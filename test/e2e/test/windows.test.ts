import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreeBase, ProcessUnderTest } from '@flotilla/test-harness';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { awaitFirstRegions } from '../src/first-regions.ts';
import { installedPackage } from '../src/installed-package.ts';
import { programs } from '../src/programs.ts';

const rules = fileURLToPath(new URL('windows-rules.cjs', import.meta.url));
const environment = { NODE_OPTIONS: `--require ${JSON.stringify(rules)}` };

let directory: string;
let base: number;
const started: ProcessUnderTest[] = [];
const inside = (...names: readonly string[]): string => join(directory, ...names);

function start(...args: readonly string[]): ProcessUnderTest {
  const process = new ProcessUnderTest(args.slice(0, 4).join(' '), args, { environment });
  started.push(process);
  return process;
}

async function outputOf({ ended }: ProcessUnderTest): Promise<string> {
  const { code, output, errors } = await ended;
  expect(code, errors).toBe(0);
  return output.toString();
}

const flotilla = (...args: readonly string[]) => start(programs.flotilla, '--scheduler', `127.0.0.1:${base}`, ...args);

async function runModule(text: string): Promise<string> {
  await writeFile(inside('program.mjs'), text);
  return outputOf(start(inside('program.mjs'), directory));
}

async function startPlayground(nodes: number): Promise<ProcessUnderTest> {
  const options = ['--data-dir', inside('data'), '--base-port', String(base), '--nodes', String(nodes)];
  const playground = start(programs.flotilla, 'playground', ...options, '--log-level', 'info');
  await playground.heard(/Ctrl-C stops it all/);
  return playground;
}

/** Ctrl-C, which is a real signal on Windows too. The nodes have to shut down without being terminated. */
async function stopPlayground(playground: ProcessUnderTest): Promise<void> {
  const { code, errors } = await playground.stop('SIGINT');
  expect(errors).not.toMatch(/TerminateProcess|starting it again/);
  expect(code).toBe(0);
}

describe.skipIf(process.platform !== 'linux')('with the rules of Windows imitated, which needs Linux', () => {
  beforeEach(async () => {
    directory = await mkdtemp(join(installedPackage().directory, 'with spaces #'));
    base = await findFreeBase([0, 1, 10, 11, 20, 21]);
  });

  afterEach(async () => {
    await Promise.all(started.splice(0).map((process) => process.stop('SIGINT')));
    await rm(directory, { recursive: true, force: true });
  });

  test('the rules hold, also in a thread that is started as Flotilla starts them', async () => {
    const output = await runModule(`
      import { open, readdir, rename, stat, unlink, writeFile } from 'node:fs/promises';
      import { isMainThread, Worker } from 'node:worker_threads';
      if (isMainThread) {
        process.chdir(process.argv[2]);
        await Promise.all(['a', 'b'].map((name) => writeFile(name, '')));
        globalThis.held = await open('a', 'r');
        new Worker(new URL(import.meta.url), { execArgv: [] });
      } else {
        const outcome = (promise) => promise.then(() => 'done', ({ code }) => code);
        const reader = await open('b', 'r');
        console.log(JSON.stringify({
          flush: await outcome(reader.sync()),
          replace: await outcome(rename('b', 'a')),
          remove: await outcome(unlink('a')),
          stat: await outcome(stat('a')),
          isListed: (await readdir('.')).includes('a'),
          colon: await outcome(writeFile('c:d', '')),
        }));
        await reader.close();
      }`);
    expect(JSON.parse(output)).toEqual({
      flush: 'EPERM',
      replace: 'EPERM',
      remove: 'done',
      stat: 'EPERM',
      isListed: true,
      colon: 'ENOENT',
    });
  });

  test('a node takes more than a log segment, starts again, and sends its data to a node that joins', async () => {
    const lines = Array.from(
      { length: 36 },
      (_, place) => `key-${10 + place}\t${randomBytes(512 * 1024).toString('hex')}\n`,
    );
    await writeFile(inside('in.tsv'), lines.join(''));
    const alone = await startPlayground(1);
    await outputOf(flotilla('load', inside('in.tsv')));
    expect(await readdir(inside('data', 'node-1', 'log'))).toContainEqual(expect.stringMatching(/^0*2\./));
    await stopPlayground(alone);

    const pair = await startPlayground(2);
    await awaitFirstRegions((...args) => flotilla(...args).ended, 2);
    expect(await readFile(inside('data', 'logs', 'node-2.log'), 'utf8')).toContain(
      'the data of a snapshot are in place',
    );
    await outputOf(flotilla('backup', inside('all.backup')));
    await outputOf(flotilla('export', inside('out.tsv')));
    const exported = await readFile(inside('out.tsv'), 'utf8');
    expect(lines.filter((line) => exported.includes(line.trimEnd())).length).toBe(lines.length);

    const pause = await fetch(`http://127.0.0.1:${base + 11}/api/playground`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-flotilla-console': '1' },
      body: JSON.stringify({ node: 'node-2', action: 'pause' }),
    });
    expect(await pause.text()).toContain('Windows cannot pause a process');
    await stopPlayground(pair);
  });

  test('a command is ended when its lock is lost', async () => {
    const playground = await startPlayground(1);
    await symlink(process.execPath, inside('node.exe'));
    const script = 'console.log("running"); setTimeout(() => console.log("outlived the lock"), 30_000)';
    const holder = flotilla('lock', 'job', '--ttl-ms', '2000', '--', inside('node.exe'), '-e', script);
    await holder.heard(/running/);
    await stopPlayground(playground);
    const { code, output } = await holder.ended;
    expect(output.toString()).not.toContain('outlived');
    expect(code).toBe(76);
  });

  test('certificates are made and replaced', async () => {
    const cert = (...args: readonly string[]) => outputOf(flotilla('--certs', inside('certs'), 'cert', ...args));
    await cert('init');
    const first = await readFile(inside('certs', 'root.key'), 'utf8');
    await cert('client', 'root', '--renew');
    expect(await readFile(inside('certs', 'root.key'), 'utf8')).not.toBe(first);
    expect((await readdir(inside('certs'))).sort()).toEqual(['ca.crt', 'ca.key', 'root.crt', 'root.key']);
  });

  test('an embedded database takes more than a write buffer and a log segment, and is opened again', async () => {
    const output = await runModule(`
      import { open } from 'flotilla';
      const value = (place) => String(place % 10).repeat(1024 * 1024);
      const path = process.argv[2] + '/embedded';
      const first = await open(path);
      for (let place = 0; place < 72; place += 1) await first.put('key-' + place, value(place));
      await first.close();
      const second = await open(path);
      let whole = 0;
      for (let place = 0; place < 72; place += 1) {
        if (Buffer.from(await second.get('key-' + place)).toString() === value(place)) whole += 1;
      }
      await second.close();
      console.log(whole);`);
    expect(output).toBe('72\n');
  });

  test('a snapshot file is replaced, removed and written again while it is being read', async () => {
    const output = await runModule(`
      import { NodeSnapshotDirectory } from 'flotilla/raftstore';
      const directory = new NodeSnapshotDirectory(process.argv[2] + '/snapshots');
      const readers = [];
      async function writeAndRead(text) {
        const writer = await directory.create('file');
        await writer.write(Buffer.from(text));
        await writer.commit();
        readers.push(directory.read('file', 100)[Symbol.asyncIterator]());
        console.log(String((await readers.at(-1).next()).value));
      }
      await writeAndRead('first');
      await writeAndRead('second');
      await directory.remove('file');
      console.log((await directory.list()).length);
      await writeAndRead('third');
      for (const reader of readers) await reader.return();`);
    expect(output).toBe('first\nsecond\n0\nthird\n');
  });
});
