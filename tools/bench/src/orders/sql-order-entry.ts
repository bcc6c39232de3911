import {
  type CustomerChoice,
  findInconsistencies,
  type Inputs,
  initialRows,
  lineDataLength,
  middleOf,
  type OrderEntry,
  type OrdersLedger,
  type OrdersSize,
  type OrdersState,
  type PaymentRow,
  present,
  type Row,
  recentOrders,
  stockAfter,
  type Table,
  type TableRow,
  upTo,
} from '@flotilla/orders';
import type { Query, SqlConnection } from './sql-connections.ts';

const schema: Record<Table, { readonly key: readonly string[]; readonly others: readonly string[] }> = {
  item: { key: ['i'], others: ['price int', 'data text'] },
  warehouse: { key: ['w'], others: ['tax int', 'ytd bigint', 'data text'] },
  stock: { key: ['w', 'i'], others: ['quantity int', 'ytd bigint', 'data text'] },
  district: { key: ['w', 'd'], others: ['tax int', 'ytd bigint', 'next int', 'data text'] },
  customer: {
    key: ['w', 'd', 'c'],
    others: ['last text', 'first text', 'balance bigint', 'payments int', 'data text'],
  },
  orders: { key: ['w', 'd', 'o'], others: ['c int', 'lines int', 'carrier int'] },
  undelivered: { key: ['w', 'd', 'o'], others: [] },
  line: { key: ['w', 'd', 'o', 'n'], others: ['i int', 'amount int', 'delivered boolean', 'data text'] },
};

const rowsPerInsert = 500;
const ofCustomer = 'w = $1 and d = $2 and c = $3';
const ofOrder = 'w = $1 and d = $2 and o = $3';

/** The application in SQL. One statement deals with all lines of an order, which saves round trips. */
export class SqlOrderEntry implements OrderEntry {
  runs = 0;
  readonly #sql: SqlConnection;
  readonly #size: OrdersSize;
  readonly #ofLines: Record<'readStock' | 'takeStock' | 'insert', string>;

  constructor(sql: SqlConnection, size: OrdersSize) {
    this.#sql = sql;
    this.#size = size;
    this.#ofLines = {
      // Locks are taken in the order of the keys, so that new orders do not deadlock.
      readStock: `select stock.quantity, stock.data, item.price from ${sql.given('w', 'i')}
        join stock on stock.w = given.w and stock.i = given.i join item on item.i = given.i
        order by stock.w, stock.i ${sql.locking('stock')}`,
      takeStock: `update stock set quantity = given.rest, ytd = ytd + given.taken
        from ${sql.given('w', 'i', 'rest', 'taken')} where stock.w = given.w and stock.i = given.i`,
      insert: `insert into line select $4, $5, $6, n, i, amount, false, $7 from ${sql.given('n', 'i', 'amount')}`,
    };
  }

  load(): Promise<void> {
    return this.#sql.transact('write', async (query) => {
      for (const [table, { key, others }] of Object.entries(schema))
        await query(
          `create table ${table} (${[...key.map((name) => `${name} int`), ...others]}, primary key (${key}))`,
        );
      await query('create table history (w int, d int, cw int, c int, amount int)');
      const batches = new Map<Table, string[]>();
      const insert = (table: Table, tuples: string[]) => query(`insert into ${table} values ${tuples}`);
      for (const row of initialRows(this.#size)) {
        const batch = batches.get(row.table) ?? [];
        batches.set(row.table, batch);
        if (batch.push(tupleOf(row)) === rowsPerInsert) await insert(row.table, batch.splice(0));
      }
      for (const [table, batch] of batches) if (batch.length > 0) await insert(table, batch);
      await query('create index customer_by_name on customer (w, d, last, first)');
      await query('create index orders_by_customer on orders (w, d, c, o)');
      await query('analyze');
    });
  }

  newOrder({ c, d, lines, w }: Inputs['newOrder']): Promise<void> {
    const { column } = this.#sql;
    const { insert, readStock, takeStock } = this.#ofLines;
    const [suppliers, items] = [column(lines.map((line) => line.w)), column(lines.map(({ i }) => i))];
    return this.#transact('write', async (query) => {
      await query(`select tax, customer.* from customer join warehouse using (w) where ${ofCustomer}`, w, d, c);
      const takeNumber = 'update district set next = next + 1 where w = $1 and d = $2 returning next - 1 as o, tax';
      const { o } = present((await query<{ o: number }>(takeNumber, w, d))[0], 'a district');
      const stocks = await query<{ quantity: number; data: string; price: number }>(readStock, suppliers, items);
      const stockAt = (at: number) => present(stocks[at], 'a stock');
      const rests = column(lines.map(({ quantity }, at) => stockAfter(stockAt(at).quantity, quantity)));
      const amounts = column(lines.map(({ quantity }, at) => quantity * stockAt(at).price));
      await query(takeStock, suppliers, items, rests, column(lines.map(({ quantity }) => quantity)));
      await query('insert into orders values ($1, $2, $3, $4, $5, 0)', w, d, o, c, lines.length);
      await query('insert into undelivered values ($1, $2, $3)', w, d, o);
      await query(
        insert,
        column(upTo(lines.length)),
        items,
        amounts,
        w,
        d,
        o,
        stockAt(0).data.slice(0, lineDataLength),
      );
    });
  }

  payment({ amount, customer, cw, d, w }: Inputs['payment']): Promise<void> {
    return this.#transact('write', async (query) => {
      const c = await findCustomer(query, cw, d, customer);
      await query('update warehouse set ytd = ytd + $2 where w = $1 returning data', w, amount);
      await query('update district set ytd = ytd + $3 where w = $1 and d = $2 returning data', w, d, amount);
      const pay = `update customer set balance = balance - $4, payments = payments + 1 where ${ofCustomer} returning *`;
      await query(pay, cw, d, c, amount);
      await query('insert into history values ($1, $2, $3, $4, $5)', w, d, cw, c, amount);
    });
  }

  orderStatus({ customer, d, w }: Inputs['orderStatus']): Promise<unknown> {
    return this.#transact('read', async (query) => {
      const c = await findCustomer(query, w, d, customer);
      await query(`select * from customer where ${ofCustomer}`, w, d, c);
      const [latest] = await query<{ o: number }>(
        `select * from orders where ${ofCustomer} order by o desc limit 1`,
        w,
        d,
        c,
      );
      return query(`select * from line where ${ofOrder}`, w, d, present(latest, "a customer's order").o);
    });
  }

  delivery({ carrier, w }: Inputs['delivery']): Promise<void> {
    const findOldest = `select o from undelivered where w = $1 and d = $2 order by o limit 1 ${this.#sql.locking('undelivered')}`;
    const handOver = `update orders set carrier = $4 where ${ofOrder} returning c`;
    const markLines = `update line set delivered = true where ${ofOrder} returning amount`;
    return this.#transact('write', async (query) => {
      for (const d of upTo(this.#size.districts)) {
        const [oldest] = await query<{ o: number }>(findOldest, w, d);
        if (oldest === undefined) continue;
        const key = [w, d, oldest.o];
        await query(`delete from undelivered where ${ofOrder}`, ...key);
        const { c } = present((await query<{ c: number }>(handOver, ...key, carrier))[0], 'an undelivered order');
        const total = (await query<{ amount: number }>(markLines, ...key)).reduce((sum, line) => sum + line.amount, 0);
        await query(`update customer set balance = balance + $4 where ${ofCustomer}`, w, d, c, total);
      }
    });
  }

  stockLevel({ d, threshold, w }: Inputs['stockLevel']): Promise<unknown> {
    const countLow = `select count(*) from stock where w = $1 and quantity < $3
      and i in (select i from line where w = $1 and d = $2 and o >= $4 and o < $5)`;
    return this.#transact('read', async (query) => {
      const [district] = await query<{ next: number }>('select next from district where w = $1 and d = $2', w, d);
      const { next } = present(district, 'a district');
      return query(countLow, w, d, threshold, next - recentOrders, next);
    });
  }

  check(ledger?: OrdersLedger): Promise<string[]> {
    const { districts } = this.#size;
    return this.#sql.transact('read', (query) => {
      const state: OrdersState = {
        async *rows<Name extends Table>(table: Name) {
          // The lines of a long run are too many for one answer.
          for (const part of table === 'line' ? upTo(districts).map((d) => `where d = ${d}`) : ['']) {
            for (const value of await query<Record<string, unknown>>(`select * from ${table} ${part}`))
              yield { key: schema[table].key.map((name) => value[name]), value } as unknown as Row<Name>;
          }
        },
        async *history() {
          yield* await query<PaymentRow>('select * from history');
        },
      };
      return findInconsistencies(state, this.#size, ledger);
    });
  }

  #transact<Result>(access: 'read' | 'write', body: (query: Query) => Promise<Result>): Promise<Result> {
    return this.#sql.transact(access, (query) => {
      this.runs += 1;
      return body(query);
    });
  }
}

async function findCustomer(query: Query, w: number, d: number, choice: CustomerChoice): Promise<number> {
  if ('c' in choice) return choice.c;
  const byName = 'select c from customer where w = $1 and d = $2 and last = $3 order by first';
  return present(middleOf(await query<{ c: number }>(byName, w, d, choice.last)), 'a customer').c;
}

/** An initial row as a literal. Its texts have only letters and digits. */
function tupleOf({ key, table, value }: TableRow): string {
  const fields = schema[table].others.map((column) => (value as Record<string, unknown>)[column.split(' ')[0] ?? '']);
  return `(${[...key, ...fields.map((field) => (typeof field === 'string' ? `'${field}'` : field))]})`;
}
