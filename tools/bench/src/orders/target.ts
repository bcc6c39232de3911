import { FlotillaOrderEntry, type OrderEntry, type OrdersDatabase, type OrdersSize } from '@flotilla/orders';
import { connect, type Database, open } from 'flotilla';
import { connectPostgres, openSqlite, type PostgresLogin } from './sql-connections.ts';
import { SqlOrderEntry } from './sql-order-entry.ts';

/** The database of a process of terminals. `project` has the library that reaches it. */
export type OrdersTarget =
  | { readonly type: 'sqlite'; readonly project: string; readonly path: string }
  | { readonly type: 'postgres'; readonly project: string; readonly login: PostgresLogin }
  | { readonly type: 'open'; readonly directory: string }
  | { readonly type: 'nodes'; readonly addresses: readonly string[] };

const patience = { timeoutMs: 120_000 };

/** The application on a target. */
export async function reachTarget(target: OrdersTarget, size: OrdersSize): Promise<OrderEntry> {
  // The package ships copies of its types, whose private members the compiler takes for different ones.
  const onFlotilla = (database: Database) => new FlotillaOrderEntry(database as unknown as OrdersDatabase, size);
  if (target.type === 'sqlite') return new SqlOrderEntry(openSqlite(target.project, target.path), size);
  if (target.type === 'postgres') return new SqlOrderEntry(connectPostgres(target.project, target.login), size);
  if (target.type === 'open') return onFlotilla(await open(target.directory));
  const database = await connect(target.addresses);
  await database.ready({ replicas: target.addresses.length, ...patience });
  return onFlotilla(database);
}
