// Long pushdown scans on real worker threads.
import { execFile } from 'node:child_process';
import { readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Worker } from 'node:worker_threads';
import { build } from 'esbuild';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { connect, type Database, lt, open } from '../../src/index.ts';
import { closedAfterTest, collect, startNode, temporaryDirectory } from '../databases.ts';

const rows = 24_000;
const keyOf = (n: number) => `k${String(n).padStart(6, '0')}`;
const rowOf = (n: number, cents = 5) => ({ n, cents, note: n % 500 === 0 ? 'x'.repeat(2_000) : '' });
const rowsOf = (db: Database) => db.collection<ReturnType<typeof rowOf>>('rows');
const totals = { count: rows, sum: 5 * rows };

async function filled(db: Database) {
  for (let first = 0; first < rows; first += 2_000) {
    const puts = Array.from({ length: 2_000 }, (_, at) => first + at);
    await rowsOf(db).batch(
      puts.map((n) => ({ type: 'put', key: keyOf(n), value: rowOf(n) })),
      { timeoutMs: 60_000 },
    );
  }
  return rowsOf(db);
}

/** The threads that have answered a pushdown scan during the test. */
let threads: Set<Worker>;
beforeEach(() => {
  const answering = new Set<Worker>();
  const follow = (worker: Worker) =>
    worker.on('message', (message) => message.result?.response !== undefined && answering.add(worker));
  threads = answering;
  process.on('worker', follow);
  return () => void process.off('worker', follow);
});

const ways: readonly (readonly [string, () => Promise<Database>])[] = [
  ['on disk', async () => open(await temporaryDirectory())],
  ['over the network', async () => connect((await startNode()).addresses.scheduler)],
  [
    'in a shared directory',
    async () => {
      const directory = await temporaryDirectory();
      closedAfterTest(await open(directory, { shared: true }));
      return open(directory, { shared: true });
    },
  ],
];

test.for(ways)('threads read one snapshot while it is written to, %s', async ([, openDatabase]) => {
  const db = closedAfterTest(await openDatabase());
  const table = await filled(db);
  expect(await table.aggregate({ end: keyOf(10_000) })).toMatchObject({ count: 10_000 });
  expect(threads.size).toBe(0);
  let isOver = false;
  const writing = (async () => {
    for (let step = 1; !isOver; step += 1) {
      await db.transaction(async (tx) => {
        for (const [n, cents] of [
          [(step * 7) % 1_000, -1],
          [rows - 1 - ((step * 500) % 4_999), 1],
        ] as const)
          await tx.in(table).update(keyOf(n), (row) => rowOf(n, (row?.cents ?? 0) + cents));
      });
    }
  })();
  try {
    expect(await table.aggregate({ sum: 'cents' })).toMatchObject(totals);
    expect(await collect(table.keys({ where: { n: lt(2) }, reverse: true }))).toEqual([keyOf(1), keyOf(0)]);
    const all = await collect(table.scan());
    expect(all.findIndex(({ key, value }, n) => key !== keyOf(n) || value.n !== n)).toBe(-1);
    expect({ count: all.length, sum: all.reduce((sum, { value }) => sum + value.cents, 0) }).toEqual(totals);
  } finally {
    isOver = true;
    await writing;
  }
  expect(threads.size).toBeGreaterThan(0);
});

test('a pushdown scan outlasts the end of its thread, and a close ends the threads and frees the directory', async () => {
  const directory = await temporaryDirectory();
  const first = closedAfterTest(await open(directory));
  await (await filled(first)).aggregate();
  await first.close();
  expect(new Set([...threads].map(({ threadId }) => threadId))).toEqual(new Set([-1]));

  threads.clear();
  const table = rowsOf(closedAfterTest(await open(directory)));
  await table.aggregate();
  // Each thread ends as it gets its next task, outside the addon.
  const ending = vi.fn((thread: Worker) => void thread.terminate());
  for (const thread of threads) vi.spyOn(thread, 'postMessage').mockImplementation(() => ending(thread));
  expect(await table.aggregate({ sum: 'cents' })).toMatchObject(totals);
  expect(ending).toHaveBeenCalled();
});

test('threads leave out what has expired or was deleted, and wait for no open transaction', async () => {
  const db = closedAfterTest(await open(await temporaryDirectory()));
  const table = await filled(db);
  await table.clear({ start: keyOf(20_000), end: keyOf(21_000) });
  await table.put(keyOf(23_000), rowOf(23_000), { ttlMs: 3_600_000 });
  await table.put(keyOf(23_001), rowOf(23_001), { ttlMs: 3_600_000 });
  await db.transaction(async (tx) => {
    await tx.in(table).getForUpdate(keyOf(22_000));
    expect(await tx.outside(() => table.count())).toBe(rows - 1_000);
  });
  const now = Date.now;
  const later = vi.spyOn(Date, 'now').mockImplementation(() => now() + 7_200_000);
  const count = await table.count().finally(() => later.mockRestore());
  // The expiries are committed, so they outlast the clock's return.
  expect([count, await table.count()]).toEqual([rows - 1_002, rows - 1_002]);
  expect(threads.size).toBeGreaterThan(0);
});

test('a pushdown scan over a damaged block fails, and does not count the rest', async () => {
  const directory = await temporaryDirectory();
  const first = closedAfterTest(await open(directory));
  const mark = 'Zq8-only-here-0f3Kx';
  await (await filled(first)).put(keyOf(22_222), { ...rowOf(22_222), note: mark });
  await first.close();
  // The second start turns LevelDB's log into a table.
  await (await open(directory)).close();
  for (const name of (await readdir(join(directory, 'kv'))).filter((one) => one.endsWith('.ldb'))) {
    const bytes = await readFile(join(directory, 'kv', name));
    const at = bytes.indexOf(mark);
    if (at >= 0) await writeFile(join(directory, 'kv', name), bytes.fill(0, at, at + 1));
  }
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warnings.mockRestore());
  const table = rowsOf(closedAfterTest(await open(directory)));
  await expect(table.aggregate()).rejects.toMatchObject({ code: 'damaged' });
  expect(await table.aggregate({ end: keyOf(20_000) })).toMatchObject({ count: 20_000 });
});

/** A program that counts the rows of a directory, leaves it open, and at its end tells whether it has threads. */
async function countingProgram(): Promise<string> {
  const directory = await temporaryDirectory();
  const db = closedAfterTest(await open(directory));
  await filled(db);
  await db.close();
  return `
    import { open } from 'flotilla';
    let threads = 0;
    process.on('worker', (worker) => { threads += 1; worker.on('exit', () => { threads -= 1; }); });
    const count = await (await open(${JSON.stringify(directory)})).collection('rows').count();
    process.once('beforeExit', () => console.log(count, threads > 0));`;
}

async function outputOf(program: string): Promise<string> {
  const directory = await temporaryDirectory();
  await symlink(fileURLToPath(new URL('../../../../node_modules', import.meta.url)), join(directory, 'node_modules'));
  await writeFile(join(directory, 'program.mjs'), program);
  return (await promisify(execFile)(process.execPath, [join(directory, 'program.mjs')])).stdout;
}

test('a thread keeps its program alive while it reads, and no longer', async () => {
  expect(await outputOf(await countingProgram())).toBe(`${rows} true\n`);
});

test('a bundled program reads long pushdown scans itself', async () => {
  const { outputFiles } = await build({
    stdin: { contents: await countingProgram(), resolveDir: import.meta.dirname },
    ...{ bundle: true, write: false, platform: 'node', format: 'esm', external: ['classic-level'] },
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
  });
  expect(await outputOf(outputFiles[0]!.text)).toBe(`${rows} false\n`);
});
