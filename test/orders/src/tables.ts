import { createSeededRandom, type Random } from '@flotilla/runtime';

/** How much data the application starts with. */
export interface OrdersSize {
  readonly warehouses: number;
  /** The districts of each warehouse. */
  readonly districts: number;
  /** The customers of each district. Each has one order at the start. */
  readonly customers: number;
  /** The items, all of which each warehouse has in stock. At least `mostLines`. */
  readonly items: number;
}

/** The key of each table: `w` is a warehouse, `d` a district, `c` a customer, `i` an item, `o` an order and `n` a line of an order. */
export interface Keys {
  item: readonly [i: number];
  warehouse: readonly [w: number];
  stock: readonly [w: number, i: number];
  district: readonly [w: number, d: number];
  customer: readonly [w: number, d: number, c: number];
  orders: readonly [w: number, d: number, o: number];
  undelivered: readonly [w: number, d: number, o: number];
  line: readonly [w: number, d: number, o: number, n: number];
}

/** The values of each table. Money is in cents, `ytd` is a sum for the year to date, and `data` gives a row its size. */
export interface Values {
  item: { price: number; data: string };
  warehouse: { tax: number; ytd: number; data: string };
  stock: { quantity: number; ytd: number; data: string };
  district: { tax: number; ytd: number; next: number; data: string };
  customer: { w: number; d: number; last: string; first: string; balance: number; payments: number; data: string };
  /** The `carrier` is 0 until the order is delivered. */
  orders: { w: number; d: number; c: number; lines: number; carrier: number };
  undelivered: Record<string, never>;
  line: { i: number; amount: number; delivered: boolean; data: string };
}

/** A row of the history, which has no key of its own: customer `c` of district `d` in warehouse `cw` has paid at warehouse `w`. */
export interface PaymentRow {
  readonly w: number;
  readonly d: number;
  readonly cw: number;
  readonly c: number;
  readonly amount: number;
}

/** The name of a table with keys. */
export type Table = keyof Keys;

/** A row of a table. */
export interface Row<Name extends Table> {
  readonly key: Keys[Name];
  readonly value: Values[Name];
}

/** A row of any table, with the table's name. */
export type TableRow = { [Name in Table]: Row<Name> & { readonly table: Name } }[Table];

/** The fewest lines of an order. */
export const leastLines = 5;
/** The most lines of an order. */
export const mostLines = 15;
/** The length of a line's `data`. */
export const lineDataLength = 24;

const deliveredShare = 0.7;
const syllables = ['BAR', 'OUGHT', 'ABLE', 'PRI', 'PRES', 'ESE', 'ANTI', 'CALLY', 'ATION', 'EING'];

/** How many last names the customers of a district share. */
export function lastNamesOf({ customers }: OrdersSize): number {
  return Math.min(100, customers);
}

/** The last name with a number below 1,000, which has a syllable for each digit. */
export function lastName(number: number): string {
  return [100, 10, 1].map((place) => syllables[Math.floor(number / place) % 10]).join('');
}

/** The numbers from 1 to `count`. */
export function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

/** The rows at the start, which are the same for every system. */
export function* initialRows(size: OrdersSize): Generator<TableRow> {
  const random = createSeededRandom(1);
  const account = () => ({ tax: random.integer(0, 21), ytd: 0, data: textOf(random, 80) });
  for (const i of upTo(size.items))
    yield { table: 'item', key: [i], value: { price: random.integer(100, 10_001), data: textOf(random, 60) } };
  for (const w of upTo(size.warehouses)) {
    yield { table: 'warehouse', key: [w], value: account() };
    for (const i of upTo(size.items)) {
      const value = { quantity: random.integer(10, 101), ytd: 0, data: textOf(random, 280) };
      yield { table: 'stock', key: [w, i], value };
    }
    for (const d of upTo(size.districts)) {
      yield { table: 'district', key: [w, d], value: { ...account(), next: size.customers + 1 } };
      for (const c of upTo(size.customers)) yield* customerRows([w, d, c], size, random);
    }
  }
}

/** A customer, and the order that has the customer's number. */
function* customerRows(key: Keys['customer'], size: OrdersSize, random: Random): Generator<TableRow> {
  const [w, d, c] = key;
  const delivered = c <= Math.round(deliveredShare * size.customers);
  const lines = random.integer(leastLines, mostLines + 1);
  let balance = 0;
  for (const n of upTo(lines)) {
    const [i, amount] = [random.integer(1, size.items + 1), random.integer(1, 10_000)];
    if (delivered) balance += amount;
    yield { table: 'line', key: [...key, n], value: { i, amount, delivered, data: textOf(random, lineDataLength) } };
  }
  yield { table: 'orders', key, value: { w, d, c, lines, carrier: delivered ? random.integer(1, 11) : 0 } };
  if (!delivered) yield { table: 'undelivered', key, value: {} };
  const names = { last: lastName(c % lastNamesOf(size)), first: textOf(random, 12) };
  yield { table: 'customer', key, value: { w, d, ...names, balance, payments: 0, data: textOf(random, 500) } };
}

function textOf(random: Random, length: number): string {
  let text = '';
  while (text.length < length) text += random.integer(36 ** 5, 36 ** 6).toString(36);
  return text.slice(0, length);
}
