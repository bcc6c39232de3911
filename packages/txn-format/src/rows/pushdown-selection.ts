import { isIndexKey } from '@flotilla/region';
import { expiryOf } from '../entry-value.ts';
import type { Condition } from './condition.ts';
import { matcherOf } from './matcher.ts';
import { type RowTest, rowTestOfKeys } from './row-condition.ts';
import type { Totals } from './totals.ts';

/** What a read does with the pairs that it finds: it returns those that meet `where`, or adds them to totals, which have a condition of their own. */
export type RowOrder =
  | { readonly where: Condition | undefined; readonly totals?: undefined; readonly returnsExpiring?: undefined }
  | {
      readonly totals: Totals;
      /** For a count of an index's rows: those that have an expiry, or do not tell a field of the condition, are returned and not counted. */
      readonly returnsExpiring?: boolean | undefined;
    };

/** Carries an order out, in a store or in a client. */
export class PushdownSelection {
  readonly where: Condition | undefined;
  readonly totals: Totals | undefined;
  readonly returnsExpiring: boolean;
  /** Whether `takes` needs more of a value than its expiry. */
  readonly needsValues: boolean;
  /** The pairs that `takes` was asked about. */
  examined = 0;
  readonly #matches: ((stored: Uint8Array) => boolean) | undefined;
  #rowTest: RowTest | undefined;

  constructor(order: RowOrder) {
    this.where = order.totals === undefined ? order.where : order.totals.where;
    this.totals = order.totals;
    this.returnsExpiring = order.returnsExpiring === true;
    this.needsValues = this.totals?.needsValues ?? this.where !== undefined;
    this.#matches = this.where && matcherOf(this.where);
  }

  /** Whether any pair may be returned. */
  get returnsPairs(): boolean {
    return this.totals === undefined || this.returnsExpiring;
  }

  /** Whether a store should answer with what it has. */
  get isFull(): boolean {
    return this.totals?.isFull === true;
  }

  /**
   * Whether a pair is to be returned. If not, it may have been added to the totals. `isMet` is given by a caller that has tested an entry itself.
   *
   * @throws {RowWorkError} at a limit of the totals.
   */
  takes(key: Uint8Array, stored: Uint8Array, isMet?: boolean): boolean {
    this.examined += 1;
    if (this.where !== undefined && isIndexKey(key)) return this.#takesRow(this.where, key, stored);
    if (this.totals === undefined || (this.returnsExpiring && expiryOf(stored) !== undefined))
      return (isMet ?? this.#matches?.(stored)) !== false;
    if (isMet === undefined) this.totals.add(key, stored);
    else if (isMet) this.totals.addMatch(key, stored);
    return false;
  }

  /** A row of an index is decided by its key. */
  #takesRow(where: Condition, key: Uint8Array, stored: Uint8Array): boolean {
    this.#rowTest ??= rowTestOfKeys(where);
    const meets = this.#rowTest(key);
    if (meets === false || this.totals === undefined) return meets !== false;
    if (meets === undefined || expiryOf(stored) !== undefined) return this.returnsExpiring;
    this.totals.addCount(1);
    return false;
  }
}
