import type { Collection, JoinCalls, TransactionClient } from '@flotilla/transaction';
import { findInconsistencies, type OrdersState } from './consistency.ts';
import type { OrdersLedger } from './ledger.ts';
import type { OrderEntry } from './order-entry.ts';
import { type CustomerChoice, type Inputs, middleOf, present, recentOrders, stockAfter } from './requests.ts';
import {
  initialRows,
  type Keys,
  lineDataLength,
  type OrdersSize,
  type PaymentRow,
  type Row,
  type Table,
  type TableRow,
  upTo,
  type Values,
} from './tables.ts';

/** The calls that the application needs of a `Database`, or of a client of transactions. */
export type OrdersDatabase = Pick<TransactionClient<unknown>, 'collection' | 'transaction' | 'snapshot'>;

/** The values of the tables as they are stored. */
interface Stored extends Omit<Values, 'district' | 'warehouse'> {
  warehouse: Omit<Values['warehouse'], 'ytd'>;
  district: Omit<Values['district'], 'next' | 'ytd'>;
}

/** The tables whose rows are stored whole. */
type WholeTable = Exclude<Table, 'district' | 'warehouse'>;

const rowsPerBatch = 500;
/** Loading and checking may share the machine with other work. */
const patience = { timeoutMs: 120_000 };

/**
 * The application on collections, as a user writes it from the manual: serializable, and with independent reads sent together. It patches
 * what SQL changes only by `x = x + …`. A stock's new quantity depends on the old one, so a stock is read and put.
 *
 * Nearly every transaction reads a warehouse and a district. So their totals and counters have keys of their own, as CockroachDB's TPC-C gives
 * them column families.
 */
export class FlotillaOrderEntry implements OrderEntry {
  runs = 0;
  readonly tables: { readonly [Name in Table]: Collection<Stored[Name], Keys[Name]> };
  readonly history: Collection<PaymentRow>;
  /** The `ytd` of each warehouse and district. */
  readonly #totals: Collection<number, Keys['warehouse' | 'district']>;
  /** The `next` of each district. */
  readonly #nextOrders: Collection<number, Keys['district']>;
  readonly #database: OrdersDatabase;
  readonly #size: OrdersSize;

  constructor(database: OrdersDatabase, size: OrdersSize) {
    const table = <Name extends Table>(name: Name) =>
      database.collection<Stored[Name], Keys[Name]>(name, { keys: 'tuple' });
    this.#database = database;
    this.#size = size;
    this.history = database.collection<PaymentRow>('history');
    this.#totals = database.collection<number, Keys['warehouse' | 'district']>('total', { keys: 'tuple' });
    this.#nextOrders = database.collection<number, Keys['district']>('nextOrder', { keys: 'tuple' });
    this.tables = {
      item: table('item'),
      warehouse: table('warehouse'),
      stock: table('stock'),
      district: table('district'),
      customer: table('customer'),
      orders: table('orders'),
      undelivered: table('undelivered'),
      line: table('line'),
    };
  }

  async load(): Promise<void> {
    await this.tables.customer.createIndex('name', { on: ['w', 'd', 'last', 'first'] });
    await this.tables.orders.createIndex('customer', { on: ['w', 'd', 'c'] });
    const batches = new Map<WholeTable, Row<WholeTable>[]>();
    for (const row of initialRows(this.#size)) {
      if (row.table === 'warehouse' || row.table === 'district') {
        await this.#writeAccount(row);
        continue;
      }
      const batch = batches.get(row.table) ?? [];
      batches.set(row.table, batch);
      if (batch.push(row) === rowsPerBatch) await this.#write(row.table, batch.splice(0));
    }
    for (const [table, batch] of batches) if (batch.length > 0) await this.#write(table, batch);
  }

  newOrder({ c, d, lines, w }: Inputs['newOrder']): Promise<void> {
    const { customer, district, item, line, orders, stock, undelivered, warehouse } = this.tables;
    return this.#transact(async (tx) => {
      const [next, items, stocks] = await Promise.all([
        tx.in(this.#nextOrders).get([w, d]),
        tx.in(item).getMany(lines.map(({ i }) => [i])),
        tx.in(stock).getMany(lines.map((ordered) => [ordered.w, ordered.i])),
        tx.in(warehouse).get([w]),
        tx.in(district).get([w, d]),
        tx.in(customer).get([w, d, c]),
      ]);
      const o = present(next, 'a district');
      tx.in(this.#nextOrders).put([w, d], o + 1);
      tx.in(orders).put([w, d, o], { w, d, c, lines: lines.length, carrier: 0 });
      tx.in(undelivered).put([w, d, o], {});
      lines.forEach(({ i, quantity, w: supplier }, at) => {
        const { data, quantity: before, ytd } = present(stocks[at], 'a stock');
        const amount = quantity * present(items[at], 'an item').price;
        tx.in(stock).put([supplier, i], { quantity: stockAfter(before, quantity), ytd: ytd + quantity, data });
        tx.in(line).put([w, d, o, at + 1], { i, amount, delivered: false, data: data.slice(0, lineDataLength) });
      });
    });
  }

  payment({ amount, customer: choice, cw, d, w }: Inputs['payment']): Promise<void> {
    const { customer, district, warehouse } = this.tables;
    return this.#transact(async (tx) => {
      const [ofWarehouse, ofDistrict, { key }] = await Promise.all([
        tx.in(warehouse).get([w]),
        tx.in(district).get([w, d]),
        this.#findCustomer(tx, cw, d, choice),
      ]);
      present(ofWarehouse, 'a warehouse');
      present(ofDistrict, 'a district');
      tx.in(this.#totals).patch([w], { increment: amount });
      tx.in(this.#totals).patch([w, d], { increment: amount });
      tx.in(customer).patch(key, { increment: { balance: -amount, payments: 1 } });
      tx.in(this.history).add({ w, d, cw, c: key[2], amount });
    });
  }

  orderStatus({ customer, d, w }: Inputs['orderStatus']): Promise<Row<'line'>[]> {
    const { line, orders } = this.tables;
    return this.#transact(async (tx) => {
      const { key } = await this.#findCustomer(tx, w, d, customer);
      const [latest] = await listOf(tx.in(orders).by('customer').scan({ equals: key, reverse: true, limit: 1 }));
      return listOf(tx.in(line).scan({ prefix: present(latest, "a customer's order").key }));
    });
  }

  delivery({ carrier, w }: Inputs['delivery']): Promise<unknown> {
    return this.#transact((tx) => Promise.all(upTo(this.#size.districts).map((d) => this.#deliver(tx, w, d, carrier))));
  }

  stockLevel({ d, threshold, w }: Inputs['stockLevel']): Promise<number> {
    const { line, stock } = this.tables;
    return this.#transact(async (tx) => {
      const next = present(await tx.in(this.#nextOrders).get([w, d]), 'a district');
      const lines = await listOf(tx.in(line).scan({ start: [w, d, next - recentOrders], end: [w, d, next] }));
      const items = new Set(lines.map(({ value }) => value.i));
      const stocks = await tx.in(stock).getMany(Array.from(items, (i) => [w, i]));
      return stocks.filter((one) => present(one, 'a stock').quantity < threshold).length;
    });
  }

  /** Each index also has to have as many rows as its table. */
  async check(ledger?: OrdersLedger): Promise<string[]> {
    const { tables } = this;
    const snapshot = await this.#database.snapshot(patience);
    const faults = await findInconsistencies(this.stateIn(snapshot), this.#size, ledger);
    const indexed = { name: snapshot.in(tables.customer), customer: snapshot.in(tables.orders) };
    for (const [index, view] of Object.entries(indexed)) {
      const [rows, entries] = [await view.by(index).count(), await view.count()];
      if (rows !== entries) faults.push(`the index ${index} has ${rows} rows for ${entries} entries`);
    }
    return faults;
  }

  /** The rows that a snapshot has, each with all its fields. */
  stateIn(snapshot: Awaited<ReturnType<OrdersDatabase['snapshot']>>): OrdersState {
    const { history, tables } = this;
    const [totals, nextOrders] = [snapshot.in(this.#totals), snapshot.in(this.#nextOrders)];
    async function* warehouses(): AsyncGenerator<Row<'warehouse'>> {
      for await (const { key, value } of snapshot.in(tables.warehouse).scan())
        yield { key, value: { ...value, ytd: present(await totals.get(key), 'a total') } };
    }
    async function* districts(): AsyncGenerator<Row<'district'>> {
      for await (const { key, value } of snapshot.in(tables.district).scan()) {
        const [ytd, next] = await Promise.all([totals.get(key), nextOrders.get(key)]);
        yield { key, value: { ...value, ytd: present(ytd, 'a total'), next: present(next, "an order's number") } };
      }
    }
    return {
      rows<Name extends Table>(table: Name) {
        const joined = table === 'warehouse' ? warehouses() : table === 'district' ? districts() : undefined;
        return (joined ?? snapshot.in(tables[table]).scan()) as AsyncIterable<Row<Name>>;
      },
      async *history() {
        for await (const { value } of snapshot.in(history).scan()) yield value;
      },
    };
  }

  #transact<Result>(body: (tx: JoinCalls) => Promise<Result>): Promise<Result> {
    return this.#database.transaction((tx) => {
      this.runs += 1;
      return body(tx);
    });
  }

  #writeAccount(row: Extract<TableRow, { table: 'district' | 'warehouse' }>): Promise<void> {
    return this.#database.transaction(async (tx) => {
      const { data, tax, ytd } = row.value;
      tx.in(this.#totals).put(row.key, ytd);
      if (row.table === 'warehouse') return tx.in(this.tables.warehouse).put(row.key, { tax, data });
      tx.in(this.tables.district).put(row.key, { tax, data });
      tx.in(this.#nextOrders).put(row.key, row.value.next);
    }, patience);
  }

  async #write<Name extends WholeTable>(
    table: Name,
    rows: readonly { key: Keys[Name]; value: Stored[Name] }[],
  ): Promise<void> {
    const puts = rows.map(({ key, value }) => ({ type: 'put' as const, key, value }));
    await this.tables[table].batch(puts, patience);
  }

  async #findCustomer(tx: JoinCalls, w: number, d: number, choice: CustomerChoice): Promise<Row<'customer'>> {
    const customers = tx.in(this.tables.customer);
    const found =
      'c' in choice
        ? await customers.getEntry([w, d, choice.c])
        : middleOf(await listOf(customers.by('name').scan({ equals: [w, d, choice.last] })));
    return present(found, 'a customer');
  }

  async #deliver(tx: JoinCalls, w: number, d: number, carrier: number): Promise<void> {
    const { customer, line, orders, undelivered } = this.tables;
    const [oldest] = await listOf(tx.in(undelivered).scan({ prefix: [w, d], limit: 1 }));
    if (oldest === undefined) return;
    const { key } = oldest;
    const [found, lines] = await Promise.all([tx.in(orders).get(key), listOf(tx.in(line).scan({ prefix: key }))]);
    const order = present(found, 'an undelivered order');
    const total = lines.reduce((sum, { value }) => sum + value.amount, 0);
    tx.in(undelivered).delete(key);
    tx.in(orders).put(key, { ...order, carrier });
    for (const one of lines) tx.in(line).put(one.key, { ...one.value, delivered: true });
    tx.in(customer).patch([w, d, order.c], { increment: { balance: total } });
  }
}

async function listOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}
