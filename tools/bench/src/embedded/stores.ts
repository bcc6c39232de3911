import { createRequire } from 'node:module';
import { join } from 'node:path';
import { open } from 'flotilla';

/** A store inside this process, on which every write is durable when it resolves. */
export interface EmbeddedStore {
  readonly name: string;
  put(key: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  /** Reads a key and writes it, atomically; absent where the store cannot. */
  update?(key: string): Promise<unknown>;
  /** Reads all pairs one by one, and returns their number. */
  scan(): Promise<number>;
  close(): unknown;
}

interface Level {
  open(): Promise<void>;
  put(key: string, value: string, options: { sync: true }): Promise<void>;
  get(key: string): Promise<unknown>;
  iterator(): AsyncIterable<unknown>;
  close(): Promise<void>;
}

interface Lmdb {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): unknown;
  transaction(body: () => void): Promise<unknown>;
  getRange(): Iterable<unknown>;
  close(): Promise<void>;
}

interface DenoKv {
  set(key: [string], value: string): Promise<unknown>;
  get(key: [string]): Promise<unknown>;
  atomic(): { check(entry: unknown): { set(key: [string], value: string): { commit(): Promise<unknown> } } };
  list(range: { prefix: [] }): AsyncIterable<unknown>;
  close(): void;
}

const value = 'v'.repeat(256);

/** Raw keys, with a transaction as their read-modify-write, and a collection in a database of its own. */
export async function openOwnStores(directory: string): Promise<EmbeddedStore[]> {
  const db = await open(join(directory, 'raw'));
  const other = await open(join(directory, 'collection'));
  const items = other.collection('bench', { values: 'text' });
  return [
    {
      name: 'Flotilla',
      put: (key) => db.put(key, value),
      get: (key) => db.get(key),
      update: (key) =>
        db.transaction(async (tx) => {
          await tx.get(key);
          tx.put(key, value);
        }),
      scan: () => countOf(db.scan({ prefix: 'k' })),
      close: () => db.close(),
    },
    {
      name: 'collection',
      put: (key) => items.put(key, value),
      get: (key) => items.get(key),
      update: (key) => items.update(key, () => value),
      scan: () => countOf(items.scan()),
      close: () => other.close(),
    },
  ];
}

/** Opens a database with the engine's own copy of classic-level. */
export async function openClassicLevel<Database>(path: string, options?: object): Promise<Database> {
  const { ClassicLevel } = createRequire(import.meta.resolve('@flotilla/engine'))('classic-level');
  const db = new ClassicLevel(path, options);
  await db.open();
  return db;
}

/** classic-level with its default settings. */
export async function openLevel(directory: string): Promise<EmbeddedStore> {
  const db = await openClassicLevel<Level>(join(directory, 'level'));
  return {
    name: 'classic-level',
    put: (key) => db.put(key, value, { sync: true }),
    get: (key) => db.get(key),
    scan: () => countOf(db.iterator()),
    close: () => db.close(),
  };
}

/** lmdb and Deno KV, from the project in which they are installed. */
export async function openPeers(directory: string, project: string): Promise<EmbeddedStore[]> {
  const load = createRequire(join(project, 'package.json'));
  const lmdb: Lmdb = load('lmdb').open({ path: join(directory, 'lmdb'), encoding: 'string', overlappingSync: false });
  const kv: DenoKv = await load('@deno/kv').openKv(join(directory, 'deno.db'));
  return [
    {
      name: 'lmdb',
      put: (key) => lmdb.put(key, value),
      get: async (key) => lmdb.get(key),
      update: (key) =>
        lmdb.transaction(() => {
          lmdb.get(key);
          void lmdb.put(key, value);
        }),
      async scan() {
        let count = 0;
        for (const _ of lmdb.getRange()) count += 1;
        return count;
      },
      close: () => lmdb.close(),
    },
    {
      name: 'Deno KV',
      put: (key) => kv.set([key], value),
      get: (key) => kv.get([key]),
      async update(key) {
        const entry = await kv.get([key]);
        return kv.atomic().check(entry).set([key], value).commit();
      },
      scan: () => countOf(kv.list({ prefix: [] })),
      close: () => kv.close(),
    },
  ];
}

async function countOf(pairs: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of pairs) count += 1;
  return count;
}
