import { FlotillaOrderEntry, type OrdersDatabase, type OrdersSize } from '@flotilla/orders';
import { connect, type Database, open } from 'flotilla';
import { type Job, ordersJob } from './job.ts';
import type { JobName } from './options.ts';
import { flotillaReceipts, receiptsJob, sqlReceipts } from './receipts.ts';
import { connectPostgres, openSqlite, type PostgresLogin } from './sql-connections.ts';
import { SqlOrderEntry } from './sql-order-entry.ts';

/** The database of a process of terminals. `project` has the library that reaches it. */
export type OrdersTarget =
  | { readonly type: 'sqlite'; readonly project: string; readonly path: string }
  | { readonly type: 'postgres'; readonly project: string; readonly login: PostgresLogin }
  | { readonly type: 'open'; readonly directory: string }
  | { readonly type: 'nodes'; readonly addresses: readonly string[] };

const patience = { timeoutMs: 120_000 };

/** A job on a target. */
export async function reachTarget(target: OrdersTarget, job: JobName, size: OrdersSize): Promise<Job> {
  if (target.type === 'sqlite' || target.type === 'postgres') {
    const sql =
      target.type === 'sqlite'
        ? openSqlite(target.project, target.path)
        : connectPostgres(target.project, target.login);
    return job === 'receipts' ? receiptsJob(sqlReceipts(sql)) : ordersJob(new SqlOrderEntry(sql, size), size);
  }
  const database = await (target.type === 'open' ? open(target.directory) : reachNodes(target.addresses));
  if (job === 'receipts') return receiptsJob(flotillaReceipts(database));
  // The package ships copies of its types, whose private members the compiler takes for different ones.
  return ordersJob(new FlotillaOrderEntry(database as unknown as OrdersDatabase, size), size);
}

async function reachNodes(addresses: readonly string[]): Promise<Database> {
  const database = await connect(addresses);
  await database.ready({ replicas: addresses.length, ...patience });
  return database;
}
