import type { Random } from '@flotilla/runtime';
import { lastName, lastNamesOf, leastLines, mostLines, type OrdersSize } from './tables.ts';

/** A customer of a district, by number or by last name. Of several with one last name, the middle one by first name is meant. */
export type CustomerChoice = { readonly c: number } | { readonly last: string };

/** A line of a new order: so many of item `i` from the stock of warehouse `w`. */
export interface OrderedItem {
  readonly w: number;
  readonly i: number;
  readonly quantity: number;
}

interface InDistrict {
  readonly w: number;
  readonly d: number;
}

/** The inputs of the five transactions. */
export interface Inputs {
  /** Takes the district's next order number, and the items from their stock. The lines are in the order of the stock's keys. */
  newOrder: InDistrict & { readonly c: number; readonly lines: readonly OrderedItem[] };
  /** Adds to the sums of the warehouse and the district, and takes from the balance of a customer of warehouse `cw`. */
  payment: InDistrict & { readonly cw: number; readonly customer: CustomerChoice; readonly amount: number };
  /** Reads a customer's latest order. */
  orderStatus: InDistrict & { readonly customer: CustomerChoice };
  /** Delivers the oldest undelivered order of each district, and charges its customer. */
  delivery: { readonly w: number; readonly carrier: number };
  /** Counts the items of a district's recent orders whose stock is below the threshold. */
  stockLevel: InDistrict & { readonly threshold: number };
}

/** What a terminal asks for. */
export type OrdersRequest = { [Type in keyof Inputs]: Inputs[Type] & { readonly type: Type } }[keyof Inputs];

/** The orders that `stockLevel` looks at. */
export const recentOrders = 20;

/** Draws the next request of a terminal: 45 % new orders, 43 % payments, and 4 % of each other kind. Terminals take the warehouses in turn. */
export function drawRequest(random: Random, terminal: number, size: OrdersSize): OrdersRequest {
  const { customers, districts, items, warehouses } = size;
  const [w, d] = [(terminal % warehouses) + 1, random.integer(1, districts + 1)];
  // The bits of two draws are joined, which makes some numbers far commoner than others.
  const skewed = (bits: number, count: number) => (random.integer(0, 2 ** bits) | random.integer(0, count)) % count;
  const warehouseOf = (remoteShare: number): number =>
    warehouses > 1 && random.fraction() < remoteShare ? ((w - 1 + random.integer(1, warehouses)) % warehouses) + 1 : w;
  const c = skewed(7, customers) + 1;
  const customer = random.fraction() < 0.6 ? { last: lastName(skewed(5, lastNamesOf(size))) } : { c };
  const percent = random.integer(0, 100);
  if (percent < 45) {
    const chosen = new Set<number>();
    const count = random.integer(leastLines, mostLines + 1);
    while (chosen.size < count) chosen.add(skewed(10, items) + 1);
    const lines = Array.from(chosen, (i) => ({ w: warehouseOf(0.01), i, quantity: random.integer(1, 11) }));
    return { type: 'newOrder', w, d, c, lines: lines.sort((left, right) => left.w - right.w || left.i - right.i) };
  }
  if (percent < 88)
    return { type: 'payment', w, d, cw: warehouseOf(0.15), customer, amount: random.integer(100, 500_001) };
  if (percent < 92) return { type: 'orderStatus', w, d, customer };
  if (percent < 96) return { type: 'delivery', w, carrier: random.integer(1, 11) };
  return { type: 'stockLevel', w, d, threshold: random.integer(10, 21) };
}

/** The quantity in stock after some were taken. A stock that would fall below ten is filled up. */
export function stockAfter(quantity: number, taken: number): number {
  const left = quantity - taken;
  return left < 10 ? left + 91 : left;
}

/** The middle one of the customers that share a last name. */
export function middleOf<Customer>(namesakes: readonly Customer[]): Customer | undefined {
  return namesakes[Math.ceil(namesakes.length / 2) - 1];
}

/** A row that the application counts on. @throws if the row is missing. */
export function present<Value>(row: Value | undefined, what: string): Value {
  if (row === undefined) throw new Error(`${what} is missing`);
  return row;
}
