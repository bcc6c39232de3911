// The program that is measured. It reads one order from each line of its input, and answers with one line, until its input ends.
import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from 'flotilla';
import type { WriterOrder, WriterPlan } from './writer.ts';

interface Table {
  /** Writes some values in one durable commit. */
  put(entries: readonly (readonly [string, string])[]): unknown;
  count(): number | Promise<number>;
  close(): unknown;
}

const kib = 1024;
const plan: WriterPlan = JSON.parse(process.argv[2] ?? '');
const table = plan.sqliteProject === undefined ? await openCollection() : openSqlite(plan.sqliteProject);
let written = 0;

say(0);
for await (const line of createInterface({ input: process.stdin })) say(await obey(JSON.parse(line)));
await table.close();

function say(answer: number): void {
  process.stdout.write(`${answer}\n`);
}

/** Random digits, which a compressor can halve. */
function nextEntry(bytes: number): [string, string] {
  written += 1;
  return [String(written).padStart(10, '0'), randomBytes(bytes / 2).toString('hex')];
}

async function obey(order: WriterOrder): Promise<number> {
  if (order.type === 'count') return table.count();
  if (order.type === 'cpu') {
    const { system, user } = process.cpuUsage();
    return system + user;
  }
  if (order.type === 'fill') {
    for (let mib = 0; mib < order.mib; mib += 1) await table.put(Array.from({ length: 256 }, () => nextEntry(4 * kib)));
    return written;
  }
  const before = written;
  const endMs = performance.now() + order.ms;
  const write = async (): Promise<void> => {
    while (performance.now() < endMs) {
      await table.put([nextEntry(100)]);
      if (order.isEachTold) say(written);
      if (order.pauseMs !== undefined) await sleep(order.pauseMs);
    }
  };
  await Promise.all(Array.from({ length: order.callers ?? 1 }, write));
  return written - before;
}

async function openCollection(): Promise<Table> {
  const db = await open(plan.directory, plan.archive === undefined ? {} : { archive: plan.archive });
  const rows = db.collection<string>('rows');
  return {
    put([first, ...others]) {
      if (first === undefined) return undefined;
      if (others.length === 0) return rows.put(...first);
      return rows.batch([first, ...others].map(([key, value]) => ({ type: 'put', key, value })));
    },
    count: () => rows.count(),
    close: () => db.close(),
  };
}

/** With the settings that Litestream advises, but every commit is durable, as Flotilla's are. */
function openSqlite(project: string): Table {
  const Database = createRequire(join(project, 'package.json'))('better-sqlite3');
  const db = new Database(join(plan.directory, 'sqlite'));
  db.exec('pragma busy_timeout = 60000; pragma journal_mode = wal; pragma synchronous = full');
  db.exec('create table if not exists rows (k text primary key, v text)');
  const insert = db.prepare('insert into rows values (?, ?)');
  return {
    put: db.transaction((entries: readonly string[][]) => {
      for (const entry of entries) insert.run(entry);
    }).immediate,
    count: () => db.prepare('select count(*) from rows').pluck().get(),
    close: () => db.close(),
  };
}
