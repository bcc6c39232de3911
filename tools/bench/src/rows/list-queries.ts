// The lists and reports of an admin page, for Flotilla and in SQL. Nobody has an index but that of the key.
import { hash } from 'node:crypto';
import { gte } from 'flotilla';
import type { SqlConnection } from '../orders/sql-connections.ts';
import type { Rows } from './jobs.ts';

/** The queries, in the order in which they run. */
export const listTitles = [
  'count',
  'count with two filters',
  'sorted page with total',
  'revenue by day',
  'ten best customers',
] as const;

/** A row, whose fields also serve as the arguments of a query. */
export type Order = ReturnType<typeof orderOf>;

/** A database with the table of orders. Each query answers with numbers, which are the same in all systems. */
export interface ListSystem extends Record<(typeof listTitles)[number], (like: Order) => Promise<number[]>> {
  write(orders: readonly Order[]): Promise<unknown>;
  /** Called once after the import. */
  prepare?(): Promise<unknown>;
}

const dayMs = 86_400_000;
const statuses = ['new', 'paid', 'shipped', 'returned'];
const patient = { timeoutMs: 600_000 };

/** The same arguments give the same order. */
export function orderOf(id: number, revision: number) {
  const noise = hash('sha512', `${id} ${revision}`, 'buffer');
  const drawn = (at: number, count: number): number => noise.readUIntBE(6 * at, 6) % count;
  return {
    id,
    status: statuses[drawn(0, statuses.length)] as string,
    cents: drawn(1, 100_000),
    customer: drawn(2, 20_000),
    placed: Date.UTC(2026, 0) + drawn(3, 365 * dayMs),
    note: noise.toString('base64'),
  };
}

/** A time is an ISO text in JSON, and a Date in a structured value. */
export function flotillaLists(db: Rows, values: 'json' | 'structured'): ListSystem {
  type Stored = Omit<Order, 'id' | 'placed'> & { readonly placed: Date | string };
  const orders = db.collection<Stored, [number]>('orders', { keys: 'tuple', values: values as 'structured' });
  const stored = ({ id, placed, ...fields }: Order) => {
    const time = new Date(placed);
    const value = { ...fields, placed: values === 'json' ? time.toISOString() : time };
    return { type: 'put' as const, key: [id] as [number], value };
  };
  return {
    write: (some) => orders.batch(some.map(stored), patient),
    count: async ({ id }) => [await orders.count({ start: [id] }, patient)],
    'count with two filters': async ({ cents, status }) => [
      await orders.count({ where: { status, cents: gte(cents >> 1) } }, patient),
    ],
    async 'sorted page with total'({ status }) {
      const page = await orders.page(
        { where: { status }, orderBy: { cents: 'desc' }, offset: 20, limit: 20, total: true },
        patient,
      );
      return [page.total, ...page.entries.map(({ key }) => key[0])];
    },
    async 'revenue by day'({ status }) {
      const days = await orders.aggregate(
        { where: { status }, groupBy: { day: 'placed', timeZone: 'UTC' }, sum: 'cents' },
        patient,
      );
      return days.flatMap(({ group, sum }) => [Date.parse(group as string) / dayMs, sum]);
    },
    async 'ten best customers'({ cents }) {
      const best = await orders.aggregate(
        { where: { cents: gte(cents >> 1) }, groupBy: 'customer', sum: 'cents', orderBy: { sum: 'desc' }, limit: 10 },
        patient,
      );
      return best.flatMap(({ group, sum }) => [group as number, sum]);
    },
  };
}

/** Creates the table, which has typed columns. */
export async function sqlLists(sql: SqlConnection): Promise<ListSystem> {
  const write = (statement: string) => sql.transact('write', (query) => query(statement));
  const read = (...statements: string[]) =>
    sql.transact('read', async (query) => {
      const numbers: number[] = [];
      // Of the page's whole rows, only the ids are compared.
      for (const statement of statements)
        for (const { id, ...others } of await query<{ id?: number }>(statement))
          numbers.push(...(id === undefined ? Object.values(others).map(Number) : [id]));
      return numbers;
    });
  await write(
    'create table orders (id integer primary key, status text, cents integer, customer integer, placed bigint, note text)',
  );
  const changes = ['status', 'cents', 'customer', 'placed', 'note'].map((name) => `${name} = excluded.${name}`);
  const rowOf = (order: Order) => `(${Object.values(order).map((field) => `'${field}'`)})`;
  return {
    write: (some) => write(`insert into orders values ${some.map(rowOf)} on conflict (id) do update set ${changes}`),
    // A vacuum cannot run in a transaction.
    prepare: () =>
      sql.transact('write', async (query) => {
        for (const statement of ['commit', 'vacuum', 'analyze', 'begin']) await query(statement);
      }),
    count: ({ id }) => read(`select count(*) from orders where id >= ${id}`),
    'count with two filters': ({ cents, status }) =>
      read(`select count(*) from orders where status = '${status}' and cents >= ${cents >> 1}`),
    'sorted page with total': ({ status }) =>
      read(
        `select count(*) from orders where status = '${status}'`,
        `select * from orders where status = '${status}' order by cents desc, id limit 20 offset 20`,
      ),
    'revenue by day': ({ status }) =>
      read(`select placed / ${dayMs} as day, sum(cents) from orders where status = '${status}' group by 1 order by 1`),
    'ten best customers': ({ cents }) =>
      read(
        `select customer, sum(cents) from orders where cents >= ${cents >> 1} group by 1 order by 2 desc, 1 limit 10`,
      ),
  };
}
