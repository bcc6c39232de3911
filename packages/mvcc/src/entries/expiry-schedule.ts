import TinyQueue from 'tinyqueue';

/** An entry, by its `keyText`, and when it expires. */
interface Due {
  readonly name: string;
  readonly atMs: number;
}

const byTime = (left: Due, right: Due): number => left.atMs - right.atMs;

/** A schedule that is loaded again has room for one in so many of the marks that the last load has read. */
const marksPerPlace = 16;

/**
 * The entries of one region that expire next. Later ones are left to their marks, which are read again when their time has come.
 * A load keeps at least half a schedule. So from the second load on, each expiry costs at most 32 reads of marks, however large the region is.
 */
export class ExpirySchedule {
  /** From this time on the schedule is incomplete. */
  reloadAtMs: number = Number.NEGATIVE_INFINITY;
  readonly #leastCapacity: number;
  #capacity: number;
  #loadedMarks = 0;
  #queue = new TinyQueue<Due>([], byTime);

  constructor(leastCapacity: number) {
    this.#leastCapacity = leastCapacity;
    this.#capacity = leastCapacity;
  }

  /** When there is something to do. */
  get nextMs(): number {
    return Math.min(this.#queue.peek()?.atMs ?? Number.POSITIVE_INFINITY, this.reloadAtMs);
  }

  /** Empties the schedule, before all marks are added again. */
  beginLoad(): void {
    this.#queue = new TinyQueue<Due>([], byTime);
    this.reloadAtMs = Number.POSITIVE_INFINITY;
    this.#capacity = Math.max(this.#leastCapacity, Math.ceil(this.#loadedMarks / marksPerPlace));
    this.#loadedMarks = 0;
  }

  /** Adds an entry whose mark a load has read. */
  addMark(name: string, atMs: number): void {
    this.#loadedMarks += 1;
    this.add(name, atMs);
  }

  add(name: string, atMs: number): void {
    if (atMs >= this.reloadAtMs) return;
    this.#queue.push({ name, atMs });
    if (this.#queue.length < this.#capacity) return;
    const { data } = this.#queue;
    const middleMs = Float64Array.from(data, (due) => due.atMs).sort()[data.length >> 1] as number;
    this.reloadAtMs = middleMs;
    this.#queue = new TinyQueue(
      data.filter((due) => due.atMs < middleMs),
      byTime,
    );
  }

  /** Removes and returns up to `limit` entries whose time has come. */
  takeDue(nowMs: number, limit: number): string[] {
    const names = new Set<string>();
    while (names.size < limit && (this.#queue.peek()?.atMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      names.add((this.#queue.pop() as Due).name);
    }
    return [...names];
  }
}
