// The application keeps most facts twice: as rows, and as a sum or a counter in another table. A transaction that is lost, applied in part
// or applied twice, or that has overwritten another, makes the two differ.
import { type OrdersLedger, orderMark, paymentMark } from './ledger.ts';
import { type OrdersSize, type PaymentRow, type Row, type Table, upTo } from './tables.ts';

/** One state of a database. Rows may come in any order. */
export interface OrdersState {
  rows<Name extends Table>(table: Name): AsyncIterable<Row<Name>>;
  history(): AsyncIterable<PaymentRow>;
}

const mostFaults = 20;

/** Numbers by name, each of which is 0 at first. */
class Sums extends Map<string, number> {
  add(name: string, amount = 1): void {
    this.set(name, this.of(name) + amount);
  }

  of(name: string): number {
    return this.get(name) ?? 0;
  }
}

/** Two accounts of each figure: the one that a row states, and the one that follows from other rows. */
class Books {
  readonly stated = new Sums();
  readonly derived = new Sums();
  /** The orders and payments since the start. */
  readonly marks = new Sums();
  readonly faults: string[] = [];

  differences(): string[] {
    const { derived, stated } = this;
    return [...new Set([...stated.keys(), ...derived.keys()])]
      .filter((name) => stated.of(name) !== derived.of(name))
      .map((name) => `${name}: ${stated.of(name)}, but other rows make it ${derived.of(name)}`);
  }
}

/**
 * Names the consistency conditions that a state breaks, twenty at most. With a ledger, the state also has to hold every acknowledged order
 * and payment, and beyond those only ones of unknown outcome. No call may be under way then.
 */
export async function findInconsistencies(
  state: OrdersState,
  size: OrdersSize,
  ledger?: OrdersLedger,
): Promise<string[]> {
  const books = new Books();
  await enterAccounts(state, size, books);
  await enterPayments(state, books);
  const orders = await enterOrders(state, books);
  await enterLines(state, size, orders, books);
  const faults = [...books.faults, ...books.differences(), ...(ledger?.faultsOf(books.marks) ?? [])];
  return faults.length > mostFaults ? [...faults.slice(0, mostFaults), `${faults.length - mostFaults} more`] : faults;
}

/** Enters the sums and counters of the tables whose number of rows never changes. */
async function enterAccounts(state: OrdersState, size: OrdersSize, { derived, stated }: Books): Promise<void> {
  const { customers, districts, items, warehouses } = size;
  async function* counted<Name extends Table>(table: Name, count: number): AsyncGenerator<Row<Name>> {
    derived.add(`the rows of ${table}`, count);
    for await (const row of state.rows(table)) {
      stated.add(`the rows of ${table}`);
      yield row;
    }
  }
  for await (const { key, value } of counted('warehouse', warehouses))
    stated.add(`the sum of warehouse ${key[0]}`, value.ytd);
  for await (const { key, value } of counted('district', warehouses * districts)) {
    derived.add(`the sum of warehouse ${key[0]}`, value.ytd);
    stated.add(`the sum of district ${key.join('/')}`, value.ytd);
    for (const o of upTo(value.next - 1)) derived.add(`the rows of order ${key.join('/')}/${o}`);
  }
  for await (const { key, value } of counted('customer', warehouses * districts * customers)) {
    stated.add(`the balance of customer ${key.join('/')}`, value.balance);
    stated.add(`the payments of customer ${key.join('/')}`, value.payments);
  }
  const prices = new Map<number, number>();
  for await (const { key, value } of counted('item', items)) prices.set(key[0], value.price);
  for await (const { key, value } of counted('stock', warehouses * items))
    stated.add(`the sales of item ${key[1]}`, value.ytd * (prices.get(key[1]) ?? 0));
}

async function enterPayments(state: OrdersState, { derived, marks }: Books): Promise<void> {
  for await (const { amount, c, cw, d, w } of state.history()) {
    derived.add(`the sum of district ${w}/${d}`, amount);
    derived.add(`the balance of customer ${cw}/${d}/${c}`, -amount);
    derived.add(`the payments of customer ${cw}/${d}/${c}`);
    marks.add(paymentMark(w, d, amount));
  }
}

/** Returns the orders by their keys. */
async function enterOrders(state: OrdersState, books: Books): Promise<Map<string, Row<'orders'>>> {
  const { derived, faults, stated } = books;
  const orders = new Map<string, Row<'orders'>>();
  for await (const order of state.rows('orders')) orders.set(order.key.join('/'), order);
  for (const [name, { key, value }] of orders) {
    const [w, d, o] = key;
    stated.add(`the rows of order ${name}`);
    stated.add(`the lines of order ${name}`, value.lines);
    if (value.carrier === 0) {
      derived.add(`the rows of undelivered order ${name}`);
      continue;
    }
    derived.add(`the delivered lines of order ${name}`, value.lines);
    if (orders.get(`${w}/${d}/${o - 1}`)?.value.carrier === 0)
      faults.push(`order ${name} was delivered before an older one`);
  }
  for await (const { key } of state.rows('undelivered')) stated.add(`the rows of undelivered order ${key.join('/')}`);
  return orders;
}

async function enterLines(
  state: OrdersState,
  size: OrdersSize,
  orders: ReadonlyMap<string, Row<'orders'>>,
  { derived, marks, stated }: Books,
): Promise<void> {
  const itemSums = new Sums();
  for await (const { key, value } of state.rows('line')) {
    const [w, d, o] = key;
    const name = `${w}/${d}/${o}`;
    derived.add(`the lines of order ${name}`);
    itemSums.add(name, value.i);
    if (o > size.customers) derived.add(`the sales of item ${value.i}`, value.amount);
    if (!value.delivered) continue;
    stated.add(`the delivered lines of order ${name}`);
    derived.add(`the balance of customer ${w}/${d}/${orders.get(name)?.value.c}`, value.amount);
  }
  for (const [name, { key, value }] of orders)
    if (key[2] > size.customers) marks.add(orderMark(key[0], key[1], value.c, itemSums.of(name)));
}
