import type { OrdersRequest } from './requests.ts';

/** How a transaction has ended for its terminal. One that has `failed` has had no effect, and one that is `unknown` may have had its effect. */
export type OrdersOutcome = 'acknowledged' | 'unknown' | 'failed';

/** Names an order by what both its request and its rows tell. `items` is the sum of its items' numbers. */
export function orderMark(w: number, d: number, c: number, items: number): string {
  return `the order of customer ${w}/${d}/${c} with the item sum ${items}`;
}

/** Names a payment by what both its request and its row tell. */
export function paymentMark(w: number, d: number, amount: number): string {
  return `the payment of ${amount} in district ${w}/${d}`;
}

/** What the terminals were told about their orders and payments. Two of those may have the same mark, so marks are counted. */
export class OrdersLedger {
  /** The transactions of all five kinds, by their outcome. */
  readonly counts: Record<OrdersOutcome, number> = { acknowledged: 0, unknown: 0, failed: 0 };
  readonly #marks = { acknowledged: new Map<string, number>(), unknown: new Map<string, number>() };

  note(request: OrdersRequest, outcome: OrdersOutcome): void {
    this.counts[outcome] += 1;
    const mark = markOf(request);
    if (mark === undefined || outcome === 'failed') return;
    this.#marks[outcome].set(mark, (this.#marks[outcome].get(mark) ?? 0) + 1);
  }

  /** Names what was acknowledged and is not stored, and what is stored although nobody has asked for it or its call has failed. */
  faultsOf(stored: ReadonlyMap<string, number>): string[] {
    const { acknowledged, unknown } = this.#marks;
    return [...new Set([...acknowledged.keys(), ...stored.keys()])].flatMap((mark) => {
      const [found = 0, sure = 0, open = 0] = [stored, acknowledged, unknown].map((marks) => marks.get(mark));
      if (found >= sure && found <= sure + open) return [];
      return [`${mark}: ${found} stored, ${sure} acknowledged, ${open} of unknown outcome`];
    });
  }
}

function markOf(request: OrdersRequest): string | undefined {
  if (request.type === 'payment') return paymentMark(request.w, request.d, request.amount);
  if (request.type !== 'newOrder') return undefined;
  const items = request.lines.reduce((sum, { i }) => sum + i, 0);
  return orderMark(request.w, request.d, request.c, items);
}
