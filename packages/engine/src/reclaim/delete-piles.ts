import { compareBytes } from '../byte-order.ts';

/** Deletes between two keys, both included. */
export interface Pile {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  /** An estimate of the bytes that were deleted there. */
  readonly bytes: number;
  /** The part of `bytes` that was deleted since the piles were last aged. */
  readonly freshBytes: number;
}

/** The piles that are kept. Each costs two questions to LevelDB whenever a plan is made. */
const maxPiles = 256;

/** Remembers where in the key space deletes have piled up, in bounded memory. */
export class DeletePiles {
  /** In key order and apart from each other, but for those that were added since the last call of `list`. */
  #piles: Pile[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  add(pile: Pile): void {
    this.#piles.push(pile);
    this.#bytes += pile.bytes;
    if (this.#piles.length >= 4 * maxPiles) this.list();
  }

  /** The piles in key order. None overlaps another. */
  list(): readonly Pile[] {
    const sorted = this.#piles.sort((left, right) => compareBytes(left.first, right.first));
    this.#piles = joinClosest(joinWhere(sorted, (before, pile) => compareBytes(pile.first, before.last) <= 0));
    return [...this.#piles];
  }

  /** Removes and returns the piles that lie between two keys. */
  take(first: Uint8Array, last: Uint8Array): Pile[] {
    const isInside = (pile: Pile) => compareBytes(first, pile.first) <= 0 && compareBytes(pile.last, last) <= 0;
    const taken = this.#piles.filter(isInside);
    this.#piles = this.#piles.filter((pile) => !isInside(pile));
    for (const { bytes } of taken) this.#bytes -= bytes;
    return taken;
  }

  /** From now on, none of the deletes so far counts as fresh. */
  age(): void {
    this.#piles = this.#piles.map((pile) => ({ ...pile, freshBytes: 0 }));
  }
}

/** One pile of two, of which `left` does not begin later. */
export function joinPiles(left: Pile, right: Pile): Pile {
  return {
    first: left.first,
    last: compareBytes(left.last, right.last) < 0 ? right.last : left.last,
    bytes: left.bytes + right.bytes,
    freshBytes: left.freshBytes + right.freshBytes,
  };
}

function joinWhere(piles: readonly Pile[], belongs: (before: Pile, pile: Pile, position: number) => boolean): Pile[] {
  const joined: Pile[] = [];
  for (const [position, pile] of piles.entries()) {
    const before = joined.at(-1);
    if (before !== undefined && belongs(before, pile, position)) joined[joined.length - 1] = joinPiles(before, pile);
    else joined.push(pile);
  }
  return joined;
}

/** Joins neighbours until few enough are left. Keys with a long common prefix go first, because few other keys lie between them. */
function joinClosest(piles: Pile[]): Pile[] {
  if (piles.length <= maxPiles) return piles;
  const gaps = piles.slice(1).map((pile, before) => {
    const { last, bytes } = piles[before] as Pile;
    return { position: before + 1, shared: sharedLength(last, pile.first), bytes: bytes + pile.bytes };
  });
  gaps.sort((left, right) => right.shared - left.shared || left.bytes - right.bytes);
  const closed = new Set(gaps.slice(0, piles.length - maxPiles).map(({ position }) => position));
  return joinWhere(piles, (_before, _pile, position) => closed.has(position));
}

/** The length of the prefix that two keys have in common. */
export function sharedLength(left: Uint8Array, right: Uint8Array): number {
  let length = 0;
  while (length < left.length && left[length] === right[length]) length += 1;
  return length;
}
