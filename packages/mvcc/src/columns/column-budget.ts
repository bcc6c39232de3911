import { assert, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { Chunk } from './chunk.ts';

/** What a query keeps in the cache. */
export interface Claim {
  /** Names the collection, or its indexes. */
  readonly owner: string;
  /** The names of the columns that the query uses. */
  readonly columns: readonly string[];
}

/** A chunk in the budget. */
interface Holding {
  chunk: Chunk;
  readonly account: Account;
  /** Takes the chunk out of its region, which then calls `remove`. */
  readonly evict: (chunk: Chunk) => void;
  readonly pieces: Map<string, Piece>;
}

/** One column of a chunk, or its keys. */
interface Piece {
  readonly holding: Holding;
  readonly share: Share;
  bytes: number;
  usedAtMs: number;
}

/** The pieces of one name in an account. */
interface Share {
  readonly name: string;
  /** The one that was used longest ago comes first. */
  readonly pieces: Set<Piece>;
  bytes: number;
}

/** The chunks of one collection, or of its indexes, in all regions of the store. */
interface Account {
  readonly owner: string;
  readonly shares: Map<string, Share>;
  bytes: number;
}

/** The name of the piece that has all of a chunk but its columns. Each use of a column is a use of that piece too. */
const keys = '';
/** A piece that no query has used for this long gives way to another of its collection. */
const staleMs = 60_000;
/** A piece that no query has used for this long is dropped, so that neither memory nor writes pay for a single query. */
const idleMs = 15 * 60_000;
/** New chunks fill this part of the budget. The rest is for changed keys and new rows. */
const admittedShare = 7 / 8;
/** A load is worthwhile if this part of the budget is free. */
const worthwhileShare = 1 / 64;

/**
 * Bounds the memory of all chunks of a store. It evicts single columns, and a chunk with its last one.
 *
 * A new chunk never displaces a column that is in use, unless that belongs to a larger collection, or is larger than the new chunk's own columns
 * in the same collection. So a range that is larger than the budget keeps the part that fits, instead of pushing out its own beginning, and a
 * column of long strings gives way to one of numbers.
 */
export class ColumnBudget {
  readonly #limit: number;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #holdings = new Map<Chunk, Holding>();
  readonly #accounts = new Map<string, Account>();
  /** Invariant: at most `#limit` between calls. */
  #bytes = 0;
  /** Runs while there are chunks. */
  #sweeping: TimerHandle | undefined;

  constructor(limit: number, runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#limit = limit;
    this.#runtime = runtime;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a query can expect that its new chunks are kept. */
  hasRoomFor(claim: Claim): boolean {
    const bytes = this.#limit * worthwhileShare;
    return this.#limit > 0 && (this.#fits(bytes) || this.#victimFor(claim, bytes) !== undefined);
  }

  /** Evicts what has to give way to a query's new chunk. Returns false if that is not enough. */
  makeRoom(claim: Claim, bytes: number): boolean {
    if (bytes > this.#limit * admittedShare) return false;
    while (!this.#fits(bytes)) {
      const victim = this.#victimFor(claim, bytes);
      if (victim === undefined) return false;
      this.#evict(victim);
    }
    return true;
  }

  /** The chunk is evicted at once if there is no room for it. */
  add(chunk: Chunk, owner: string, evict: (chunk: Chunk) => void): void {
    const account = this.#accounts.getOrInsertComputed(owner, () => ({ owner, shares: new Map(), bytes: 0 }));
    const holding: Holding = { chunk, account, evict, pieces: new Map() };
    for (const name of [keys, ...chunk.reader.names]) {
      const share = account.shares.getOrInsertComputed(name, () => ({ name, pieces: new Set(), bytes: 0 }));
      const piece = { holding, share, bytes: 0, usedAtMs: this.#runtime.clock.monotonicMs() };
      share.pieces.add(piece);
      holding.pieces.set(name, piece);
    }
    this.#holdings.set(chunk, holding);
    if (this.#sweeping === undefined) {
      this.#sweeping = this.#runtime.timers.every(staleMs, () => this.#dropIdle());
      this.#sweeping.keepAlive?.(false);
    }
    this.noteResized(chunk);
  }

  /** A copy with the same columns takes a chunk's place. Copying is no use, so its columns stay as idle as they were. */
  handOver(chunk: Chunk, copy: Chunk): void {
    const holding = this.#holdingOf(chunk);
    this.#holdings.delete(chunk);
    this.#holdings.set(copy, holding);
    holding.chunk = copy;
    this.noteResized(copy);
  }

  has(chunk: Chunk): boolean {
    return this.#holdings.has(chunk);
  }

  noteUsed(chunk: Chunk, { columns }: Claim): void {
    const holding = this.#holdings.get(chunk);
    if (holding === undefined) return;
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const name of [keys, ...columns]) {
      const piece = holding.pieces.get(name) as Piece;
      piece.usedAtMs = nowMs;
      piece.share.pieces.delete(piece);
      piece.share.pieces.add(piece);
    }
  }

  /** Takes in a chunk's new size. One that has outgrown the budget loses its columns, the longest unused first. */
  noteResized(chunk: Chunk): void {
    const holding = this.#holdings.get(chunk);
    if (holding === undefined) return;
    for (const [name, piece] of holding.pieces)
      this.#charge(piece, name === keys ? chunk.keyBytes : chunk.bytesOf(name));
    while (this.#bytes > this.#limit && this.has(chunk)) this.#evict(oldestOf(holding.pieces.values()) as Piece);
    assert(this.#bytes <= this.#limit, 'the chunks keep their budget');
  }

  remove(chunk: Chunk): void {
    const { account, pieces } = this.#holdingOf(chunk);
    for (const piece of pieces.values()) this.#forget(piece);
    this.#holdings.delete(chunk);
    if (account.shares.size === 0) this.#accounts.delete(account.owner);
    if (this.#holdings.size > 0) return;
    this.#sweeping?.cancel();
    this.#sweeping = undefined;
  }

  #holdingOf(chunk: Chunk): Holding {
    const holding = this.#holdings.get(chunk);
    assert(holding !== undefined, 'a chunk leaves the budget once');
    return holding;
  }

  #fits(bytes: number): boolean {
    return this.#bytes + bytes <= this.#limit * admittedShare;
  }

  #charge(piece: Piece, bytes: number): void {
    const more = bytes - piece.bytes;
    this.#bytes += more;
    piece.holding.account.bytes += more;
    piece.share.bytes += more;
    piece.bytes = bytes;
  }

  #forget(piece: Piece): void {
    const { holding, share } = piece;
    this.#charge(piece, 0);
    holding.pieces.delete(share.name);
    share.pieces.delete(piece);
    if (share.pieces.size === 0) holding.account.shares.delete(share.name);
  }

  #evict(piece: Piece): void {
    const { chunk, evict } = piece.holding;
    if (piece.share.name === keys || chunk.reader.names.length === 1) {
      evict(chunk);
      assert(!this.has(chunk), 'an evicted chunk leaves the budget');
    } else {
      chunk.dropColumn(piece.share.name);
      this.#forget(piece);
    }
  }

  #victimFor({ columns, owner }: Claim, bytes: number): Piece | undefined {
    const own = this.#accounts.get(owner);
    const oldestOwn = own && oldestIn(own);
    if (oldestOwn !== undefined && this.#runtime.clock.monotonicMs() - oldestOwn.usedAtMs >= staleMs) return oldestOwn;
    const largest = largestOf(this.#accounts.values());
    const oldest = largest && oldestIn(largest);
    if (oldest !== undefined && oldest.holding.account.bytes - oldest.bytes >= (own?.bytes ?? 0) + bytes) return oldest;
    if (own === undefined) return undefined;
    const claimed = (columns.length === 0 ? [keys] : columns).map((name) => own.shares.get(name)?.bytes ?? 0);
    const [piece] = largestOf(own.shares.values().filter(({ name }) => name !== keys))?.pieces ?? [];
    return piece !== undefined && piece.share.bytes - piece.bytes >= Math.max(...claimed) + bytes ? piece : undefined;
  }

  #dropIdle(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const { pieces } of this.#holdings.values())
      for (const piece of pieces.values()) if (nowMs - piece.usedAtMs >= idleMs) this.#evict(piece);
  }
}

function oldestIn({ shares }: Account): Piece | undefined {
  return oldestOf(shares.values().map(({ pieces }) => pieces.values().next().value as Piece));
}

/** Of equally old pieces the largest column goes first, and the keys go last. */
function oldestOf(pieces: Iterable<Piece>): Piece | undefined {
  const weightOf = ({ bytes, share }: Piece) => (share.name === keys ? 0 : bytes);
  let oldest: Piece | undefined;
  for (const piece of pieces)
    if (oldest === undefined || (oldest.usedAtMs - piece.usedAtMs || weightOf(piece) - weightOf(oldest)) > 0)
      oldest = piece;
  return oldest;
}

function largestOf<Item extends { readonly bytes: number }>(items: Iterable<Item>): Item | undefined {
  let largest: Item | undefined;
  for (const item of items) if (item.bytes > (largest?.bytes ?? 0)) largest = item;
  return largest;
}
