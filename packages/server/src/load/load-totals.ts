// The sums by collection that metrics show. Only so many collections have series of their own. A busy newcomer takes the place of the
// idlest, whose series ends, so that no counter ever falls and the collection that floods a store is always named.
import type { SpaceAccount } from './key-space.ts';
import { Tally } from './tally.ts';

/** The most collections with series of their own. The indexes of a collection together count as one more. */
export const mostTotals = 100;
/** A call counts half after a minute. */
const fadingPerSecond = 0.5 ** (1 / 60);

/** The calls in one space since it has got its place. */
export interface SpaceTotal {
  readonly kind: string;
  readonly collection: string;
  readonly tally: Tally;
}

interface Place extends SpaceTotal {
  recentCalls: number;
}

/** The sums of all past seconds. */
export class LoadTotals {
  readonly #named = new Map<string, Place>();
  readonly #plain = new Map<string, SpaceTotal>();

  /** Adds a second, which has begun `seconds` ago. */
  add(accounts: readonly SpaceAccount[], seconds: number): void {
    const newcomers: SpaceAccount[] = [];
    for (const account of accounts) {
      if (account.tally.asked === 0) continue;
      if (account.space.collection === '') this.#plainOf(account.space.kind).tally.add(account.tally);
      else if (!this.#addToPlace(account)) newcomers.push(account);
    }
    const idlestLast =
      newcomers.length === 0 ? [] : [...this.#named].sort(([, a], [, b]) => b.recentCalls - a.recentCalls);
    for (const account of newcomers.sort((one, other) => other.tally.asked - one.tally.asked)) {
      const [idlest, { recentCalls = Number.POSITIVE_INFINITY } = {}] = idlestLast.at(-1) ?? [''];
      if (!this.#named.has(idOf(account)) && account.tally.asked > recentCalls) {
        this.#named.delete(idlest);
        idlestLast.pop();
      }
      if (!this.#addToPlace(account)) this.#plainOf('other').tally.add(account.tally);
    }
    const fading = fadingPerSecond ** seconds;
    for (const place of this.#named.values()) place.recentCalls *= fading;
  }

  /** The totals, with what the current second has added to those that are sure to keep it. */
  with(accounts: readonly SpaceAccount[]): SpaceTotal[] {
    const totals = new Map<string, SpaceTotal>();
    const add = (id: string, { collection, kind }: Omit<SpaceTotal, 'tally'>, tally: Tally): void => {
      const total = totals.get(id) ?? { kind, collection, tally: new Tally() };
      total.tally.add(tally);
      totals.set(id, total);
    };
    for (const [id, total] of [...this.#plain, ...this.#named]) add(id, total, total.tally);
    let room = mostTotals - this.#named.size;
    for (const account of accounts) {
      const { space, tally } = account;
      if (tally.asked === 0) continue;
      if (space.collection === '') add(space.kind, space, tally);
      else if (totals.has(idOf(account)) || room-- > 0) add(idOf(account), space, tally);
    }
    return [...totals.values()];
  }

  /** Answers whether the account has a place, or has found a free one. */
  #addToPlace(account: SpaceAccount): boolean {
    const id = idOf(account);
    const { collection, kind } = account.space;
    if (!this.#named.has(id) && this.#named.size < mostTotals) {
      this.#named.set(id, { kind, collection, tally: new Tally(), recentCalls: 0 });
    }
    const place = this.#named.get(id);
    if (place === undefined) return false;
    place.tally.add(account.tally);
    place.recentCalls += account.tally.asked;
    return true;
  }

  #plainOf(kind: string): SpaceTotal {
    return this.#plain.getOrInsertComputed(kind, () => ({ kind, collection: '', tally: new Tally() }));
  }
}

function idOf({ space }: SpaceAccount): string {
  return `${space.kind} ${space.collection}`;
}
