import { createRequire } from 'node:module';
import { join } from 'node:path';
import { open } from 'flotilla';
import { openClassicLevel } from './stores.ts';

/** A table of users as JSON under text keys, in a store on which every write is durable when it returns. */
export interface UserTable {
  /** Writes `count` users from `first` on, in one commit. */
  batch(first: number, count: number): unknown;
  get(id: number): unknown;
  /** Reads and parses all users, or `limit` of them from `first` on, and returns their number. */
  scan(page?: { readonly first: number; readonly limit: number }): number | Promise<number>;
  count(): number | Promise<number>;
  close(): unknown;
}

interface Statement {
  run(...values: unknown[]): unknown;
  get(...values: unknown[]): unknown;
  all(...values: unknown[]): { v: string }[];
  iterate(): Iterable<{ v: string }>;
  pluck(): Statement;
}

interface Sqlite {
  exec(sql: string): unknown;
  prepare(sql: string): Statement;
  transaction<Body>(body: Body): Body;
  close(): unknown;
}

interface Level {
  batch(): { put(key: Buffer, value: Buffer): unknown; write(options: object): Promise<void> };
  getSync(key: Buffer): Buffer;
  iterator(range: object): { nextv(size: number): Promise<[Buffer, Buffer][]>; close(): Promise<void> };
  close(): Promise<void>;
}

const keyOf = (id: number) => String(id).padStart(8, '0');

/** About 200 bytes of JSON. */
function userOf(id: number): object {
  return { id, name: `user ${id}`, email: `u${id}@example.org`, bio: Math.random().toString(36).repeat(12) };
}

/** A collection under `open()`. */
export async function openCollectionTable(directory: string): Promise<UserTable> {
  const db = await open(join(directory, 'flotilla'));
  const users = db.collection('users');
  const putOf = (id: number) => ({ type: 'put' as const, key: keyOf(id), value: userOf(id) });
  return {
    batch: (first, length) => users.batch(Array.from({ length }, (_, at) => putOf(first + at))),
    get: (id) => users.get(keyOf(id)),
    async scan(page) {
      let count = 0;
      for await (const _ of users.scan(page && { start: keyOf(page.first), limit: page.limit })) count += 1;
      return count;
    },
    count: () => users.count(),
    close: () => db.close(),
  };
}

/**
 * classic-level alone, with the engine's sizes and with bytes for keys and values. It has no log, versions or checksums, and so shows the most
 * that a collection could reach.
 */
export async function openLevelTable(directory: string): Promise<UserTable> {
  const mib = 1024 * 1024;
  const sizes = { cacheSize: 64 * mib, writeBufferSize: 64 * mib, maxFileSize: 8 * mib };
  const options = { ...sizes, keyEncoding: 'buffer', valueEncoding: 'buffer' };
  const db = await openClassicLevel<Level>(join(directory, 'level'), options);
  const pass = async (range: object, read: (value: Buffer) => unknown): Promise<number> => {
    const iterator = db.iterator({ ...range, highWaterMarkBytes: mib });
    let count = 0;
    for (let page = await iterator.nextv(1_024); page.length > 0; page = await iterator.nextv(1_024)) {
      for (const [, value] of page) read(value);
      count += page.length;
    }
    await iterator.close();
    return count;
  };
  const parse = (value: Buffer): unknown => JSON.parse(value.toString());
  return {
    batch(first, count) {
      const batch = db.batch();
      for (let id = first; id < first + count; id += 1)
        batch.put(Buffer.from(keyOf(id)), Buffer.from(JSON.stringify(userOf(id))));
      return batch.write({ sync: true });
    },
    get: (id) => parse(db.getSync(Buffer.from(keyOf(id)))),
    scan: (page) => pass(page ? { gte: Buffer.from(keyOf(page.first)), limit: page.limit } : {}, parse),
    count: () => pass({ values: false }, () => {}),
    close: () => db.close(),
  };
}

/** A table of better-sqlite3, from the project in which that is installed. */
export function openSqliteTable(directory: string, project: string): UserTable {
  const Database: new (path: string) => Sqlite = createRequire(join(project, 'package.json'))('better-sqlite3');
  const db = new Database(join(directory, 'sqlite'));
  db.exec('pragma journal_mode = wal; pragma synchronous = full');
  db.exec('create table if not exists users (k text primary key, v text) without rowid');
  const put = db.prepare('insert or replace into users values (?, ?)');
  const get = db.prepare('select v from users where k = ?').pluck();
  const [all, some] = [db.prepare('select * from users'), db.prepare('select * from users where k >= ? limit ?')];
  return {
    batch: db.transaction((first: number, count: number) => {
      for (let id = first; id < first + count; id += 1) put.run(keyOf(id), JSON.stringify(userOf(id)));
    }),
    get: (id) => JSON.parse(get.get(keyOf(id)) as string),
    scan(page) {
      let count = 0;
      for (const { v } of page ? some.all(keyOf(page.first), page.limit) : all.iterate()) count += JSON.parse(v) && 1;
      return count;
    },
    count: () => db.prepare('select count(*) from users').pluck().get() as number,
    close: () => db.close(),
  };
}
