import { createRequire } from 'node:module';
import { join } from 'node:path';
import { open } from 'flotilla';

/** An index of the suite's users. */
export interface UserIndex {
  readonly name: string;
  readonly on: readonly string[];
  readonly unique: boolean;
}

/** Users as JSON under text keys, with indexes, in a store on which every write is durable when it returns. */
export interface IndexedTable {
  createIndex(index: UserIndex): unknown;
  put(id: number): unknown;
  /** Writes `count` users from `first` on, in one commit. */
  batch(first: number, count: number): unknown;
  get(id: number): User | undefined | Promise<User | undefined>;
  /** Looks a user up by the index `email`. */
  find(id: number): User | undefined | Promise<User | undefined>;
  /** Reads the latest `limit` users of a team by the index `team`, and returns their number. */
  page(team: number, limit: number): number | Promise<number>;
  close(): unknown;
}

interface User {
  readonly email: string;
  readonly team: string;
  readonly joined: number;
  readonly city: string;
  readonly bio: string;
}

interface Sqlite {
  exec(sql: string): unknown;
  prepare(sql: string): Record<'run' | 'get' | 'all', (...values: unknown[]) => unknown>;
  transaction<Body>(body: Body): Body;
  close(): unknown;
}

/** The users are spread evenly over so many teams. */
export const teams = 100;

/** A unique index, one on two fields, and one with few different values. */
export const userIndexes: readonly UserIndex[] = [
  { name: 'email', on: ['email'], unique: true },
  { name: 'team', on: ['team', 'joined'], unique: false },
  { name: 'city', on: ['city'], unique: false },
];

const keyOf = (id: number) => String(id).padStart(8, '0');
/** Differs for all ids, and scatters neighbours. */
const scattered = (id: number) => (Math.imul(id + 1, 0x9e3779b1) >>> 0).toString(36);
const emailOf = (id: number) => `${scattered(id)}@example.org`;

/** About 220 bytes of JSON. */
function userOf(id: number): User {
  const text = scattered(id);
  return { email: emailOf(id), team: `team ${id % teams}`, joined: id, city: text.slice(-2), bio: text.repeat(20) };
}

/** A collection under `open()`. */
export async function openIndexedCollection(directory: string): Promise<IndexedTable> {
  const db = await open(directory);
  const users = db.collection<User>('users');
  const putOf = (id: number) => ({ type: 'put' as const, key: keyOf(id), value: userOf(id) });
  return {
    createIndex: ({ name, on, unique }) => db.collection('users').createIndex(name, { on, unique }),
    put: (id) => users.put(keyOf(id), userOf(id)),
    batch: (first, length) => users.batch(Array.from({ length }, (_, at) => putOf(first + at))),
    get: (id) => users.get(keyOf(id)),
    find: (id) => users.by('email').get(emailOf(id)),
    async page(team, limit) {
      let count = 0;
      for await (const _ of users.by('team').scan({ prefix: [`team ${team}`], reverse: true, limit })) count += 1;
      return count;
    },
    close: () => db.close(),
  };
}

/** A table of better-sqlite3 with indexes on expressions, from the project in which that is installed. */
export function openIndexedSqlite(file: string, project: string): IndexedTable {
  const Database: new (path: string) => Sqlite = createRequire(join(project, 'package.json'))('better-sqlite3');
  const db = new Database(file);
  db.exec('pragma journal_mode = wal; pragma synchronous = full');
  db.exec('create table users (k text primary key, v text) without rowid');
  const insert = db.prepare('insert into users values (?, ?) on conflict(k) do update set v = excluded.v');
  const byKey = db.prepare('select v from users where k = ?');
  const byEmail = db.prepare(`select v from users where v ->> 'email' = ?`);
  const byTeam = db.prepare(`select k, v from users where v ->> 'team' = ? order by v ->> 'joined' desc limit ?`);
  const put = (id: number) => insert.run(keyOf(id), JSON.stringify(userOf(id)));
  const parsed = (row: unknown): User => JSON.parse((row as { v: string }).v);
  return {
    createIndex: ({ name, on, unique }) =>
      db.exec(`create ${unique ? 'unique' : ''} index ${name} on users (${on.map((field) => `v ->> '${field}'`)})`),
    put,
    batch: db.transaction((first: number, count: number) => {
      for (let id = first; id < first + count; id += 1) put(id);
    }),
    get: (id) => parsed(byKey.get(keyOf(id))),
    find: (id) => parsed(byEmail.get(emailOf(id))),
    page: (team, limit) => (byTeam.all(`team ${team}`, limit) as unknown[]).map(parsed).length,
    close: () => db.close(),
  };
}
