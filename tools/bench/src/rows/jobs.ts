import { randomBytes } from 'node:crypto';
import type { open } from 'flotilla';

/** A database from `open` or `connect`. */
export type Rows = Pick<Awaited<ReturnType<typeof open>>, 'collection'>;

/** Work on many rows. The jobs run in their order, on one database. */
export interface Job {
  readonly title: string;
  /** Whether the job changes nothing, and so is run in several rounds. */
  readonly isRead: boolean;
  readonly run: (db: Rows) => Promise<unknown>;
  /** What `run` has to give, unless its answer says nothing. */
  readonly answer?: number;
}

interface Event {
  readonly owner: number;
  readonly status: 'open' | 'done';
  readonly cents: number;
  readonly note: string;
}

/** The number of rows is a multiple of this, so that every answer is whole. */
export const rowsPerBatch = 500;
const patient = { timeoutMs: 600_000 };
const keyOf = (row: number): string => `k${String(row).padStart(8, '0')}`;

/** The jobs on `rows` rows of 200 bytes, and on a tenth as many of 4 KB. */
export function jobsOf(rows: number): Job[] {
  // Random text, which LevelDB cannot compress.
  const filler = randomBytes(1 << 20).toString('base64');
  const textOf = (row: number, length: number): string => filler.slice((row * 7_919) % 1e6).slice(0, length);
  const eventOf = (row: number): Event => ({
    owner: row % 1_000,
    status: row % 100 === 0 ? 'open' : 'done',
    cents: row % 50,
    note: textOf(row, 150),
  });
  const articleOf = (row: number) => ({ row, body: textOf(row, 4_000) });
  const events = (db: Rows) => db.collection<Event>('events');
  const change = (title: string, run: Job['run']): Job => ({ title, isRead: false, run });
  const read = (title: string, answer: number, run: Job['run']): Job => ({ title, isRead: true, run, answer });
  return [
    change('import', (db) => load(db, 'events', rows, rowsPerBatch, eventOf)),
    read('count', rows, (db) => events(db).count({}, patient)),
    read('find 1 % by a field', rows / 100, (db) => countOf(events(db).scan({ where: { status: 'open' } }))),
    read('sum of a field', (rows / 50) * 1_225, async (db) => (await events(db).aggregate({ sum: 'cents' })).sum),
    read('read all', rows, (db) => countOf(events(db).scan())),
    change('import a tenth of 4 KB', (db) => load(db, 'articles', rows / 10, rowsPerBatch / 10, articleOf)),
    read('read all of 4 KB', rows / 10, (db) => countOf(db.collection('articles').scan())),
    change('build an index', (db) => events(db).createIndex('owner', { on: 'owner' })),
    read('count by the index', rows, (db) => events(db).by('owner').count({}, patient)),
    change('build another index', (db) => events(db).createIndex('cents', { on: 'cents' })),
    change('drop that index', (db) => events(db).dropIndex('cents')),
    { ...change('delete all', (db) => events(db).clear({ all: true, ...patient })), answer: rows },
  ];
}

async function load(db: Rows, name: string, rows: number, size: number, make: (row: number) => unknown): Promise<void> {
  const collection = db.collection(name);
  for (let first = 0; first < rows; first += size) {
    const puts = Array.from({ length: size }, (_, at) => ({
      type: 'put' as const,
      key: keyOf(first + at),
      value: make(first + at),
    }));
    await collection.batch(puts, patient);
  }
}

async function countOf(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of items) count += 1;
  return count;
}
