import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Runs a statement, in which `$1` stands for the first value, and gives its rows. */
export type Query = <Found = unknown>(statement: string, ...values: unknown[]) => Promise<Found[]>;

/** A database that speaks SQL, and syncs every commit. */
export interface SqlConnection {
  /** Runs `body` in one transaction, and again after a deadlock. A transaction that only reads sees one snapshot. */
  transact<Result>(access: 'read' | 'write', body: (query: Query) => Promise<Result>): Promise<Result>;
  /** What makes a `select` lock the rows of a table. */
  locking(table: string): string;
  /** A table named `given` with columns of whole numbers, which the values from `$1` on fill, one for each column. */
  given(...columns: string[]): string;
  /** The value for one such column. */
  column(numbers: readonly number[]): unknown;
}

/** How a PostgreSQL server on loopback is reached. */
export interface PostgresLogin {
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

interface PostgresClient {
  query(query: string | object): Promise<{ rows: never[] }>;
  release(): void;
}

interface Pg {
  Pool: new (options: object) => { connect(): Promise<PostgresClient>; end(): Promise<void> };
  types: { builtins: { INT8: number }; setTypeParser(type: number, parse: (text: string) => unknown): void };
}

interface SqliteStatement {
  readonly reader: boolean;
  all(values: object): never[];
  run(values: object): unknown;
}

type Sqlite = new (path: string) => { exec(sql: string): unknown; prepare(sql: string): SqliteStatement };

/** The libraries that a project needs for these connections. */
export const sqlLibraries = { pg: '8.23.1', 'better-sqlite3': '13.3.0' };

/** More connections than this cost PostgreSQL more than they bring on a few cores. Further terminals wait for one. */
const poolSize = 32;
const deadlockDetected = '40P01';

/** PostgreSQL through `pg` of `project`, with prepared statements. Writers run at read committed and lock their rows, as is usual there. */
export function connectPostgres(project: string, login: PostgresLogin): SqlConnection & AsyncDisposable {
  const { Pool, types } = createRequire(join(project, 'package.json'))('pg') as Pg;
  types.setTypeParser(types.builtins.INT8, Number);
  const pool = new Pool({ ...login, host: '127.0.0.1', database: 'postgres', max: poolSize, idleTimeoutMillis: 0 });
  const names = new Map<string, string>();
  const queryOf =
    (client: PostgresClient): Query =>
    async (text, ...values) => {
      if (values.length > 0 && !names.has(text)) names.set(text, `statement${names.size}`);
      return (await client.query({ name: names.get(text), text, values })).rows;
    };
  return {
    async transact(access, body) {
      for (;;) {
        const client = await pool.connect();
        try {
          await client.query(access === 'read' ? 'begin isolation level repeatable read' : 'begin');
          const result = await body(queryOf(client));
          await client.query('commit');
          return result;
        } catch (error) {
          await client.query('rollback');
          if ((error as { code?: string }).code !== deadlockDetected) throw error;
        } finally {
          client.release();
        }
      }
    },
    locking: (table) => `for update of ${table}`,
    given: (...columns) => `unnest(${columns.map((_, at) => `$${at + 1}::int[]`)}) as given(${columns})`,
    column: (numbers) => numbers,
    [Symbol.asyncDispose]: () => pool.end(),
  };
}

/** SQLite in this process through better-sqlite3 of `project`. Transactions run one after another, each in a new turn of the event loop. */
export function openSqlite(project: string, path: string): SqlConnection {
  const database = new (createRequire(join(project, 'package.json'))('better-sqlite3') as Sqlite)(path);
  database.exec('pragma journal_mode = wal; pragma synchronous = full; pragma cache_size = -65536');
  const prepared = new Map<string, SqliteStatement>();
  const query: Query = async (text, ...values) => {
    const statement = prepared.get(text) ?? database.prepare(text);
    if (values.length > 0) prepared.set(text, statement);
    // To SQLite, `$1` is a parameter with the name "1".
    const named: Record<number, unknown> = {};
    for (const [at, value] of values.entries()) named[at + 1] = value;
    if (statement.reader) return statement.all(named);
    statement.run(named);
    return [];
  };
  const runAlone = async <Result>(body: (query: Query) => Promise<Result>): Promise<Result> => {
    await nextTurn();
    database.exec('begin');
    try {
      const result = await body(query);
      database.exec('commit');
      return result;
    } catch (error) {
      database.exec('rollback');
      throw error;
    }
  };
  let previous: Promise<unknown> = Promise.resolve();
  return {
    transact(_, body) {
      const result = previous.then(() => runAlone(body));
      previous = result.catch(() => {});
      return result;
    },
    locking: () => '',
    given: (...columns) =>
      `(select ${columns.map((name, at) => `$${at + 1} ->> key as ${name}`)} from json_each($1)) as given`,
    column: (numbers) => JSON.stringify(numbers),
  };
}
