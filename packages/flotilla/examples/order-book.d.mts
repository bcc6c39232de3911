import type { MachineContext, MachineDefinition } from 'flotilla';

export type Side = 'buy' | 'sell';

export interface Order {
  id: string;
  side: Side;
  price: number;
  amount: number;
}

export interface Receipt {
  trades: { maker: string; taker: string; price: number; amount: number; time: number }[];
  /** The amount that stays in the book. */
  resting: number;
}

export const book: MachineDefinition<
  object,
  { place(state: object, order: Order, context: MachineContext): Receipt; cancel(state: object, id: string): number },
  { depth(state: object, side: Side): { price: number; amount: number }[] }
>;

declare const machines: [typeof book];
export default machines;
