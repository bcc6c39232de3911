import { withinRowLimits } from '@flotilla/txn-client';
import { type Condition, type StoredPair, Totals, type TotalsSpec } from '@flotilla/txn-format';
import type { ValueShape } from './where.ts';

/** Totals of a collection's entries, to which stores or the client add. */
export class Accumulation {
  readonly totals: Totals;
  /** Whether stores can do the work. They cannot read the values of a program's own codec. */
  readonly isForStores: boolean;
  readonly #shape: ValueShape;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(shape: ValueShape, spec: TotalsSpec, where: Condition | undefined) {
    this.totals = withinRowLimits(() => new Totals(spec, where));
    this.isForStores = !shape.hasOwnCodec || !this.totals.needsValues;
    this.#shape = shape;
  }

  /** Adds an entry that the client has, if it meets the condition. */
  add({ key, value }: StoredPair): void {
    withinRowLimits(() => {
      if (this.isForStores) this.totals.add(key, value);
      else this.totals.addDecoded(key, this.#shape.decode(key, value));
    });
  }
}
