import { successorOf } from '@flotilla/region';
import { assert, copyToBuffer } from '@flotilla/runtime';
import { compareBytes, hasEnd } from './byte-order.ts';
import type { EngineReader, IterateOptions, KeyRange, KeyValue, ScanOptions } from './engine.ts';
import { checkKey, type EngineError } from './engine-error.ts';
import { defaultEngineLimits, type EngineLimits } from './engine-limits.ts';
import { KeptValues, type OldValueSink } from './kept-values.ts';
import { toEngineError } from './level-failure.ts';
import type { PendingOperation } from './pending-writes.ts';
import { ValueSpill } from './value-spill.ts';

/** The most pairs that are read from LevelDB at once, and the bytes after which it stops earlier. */
export interface SliceLimit {
  readonly pairs: number;
  readonly bytes: number;
}

/** Some pairs from the beginning of a range; `isLast` when the range has no more. */
export interface Slice {
  readonly pairs: KeyValue[];
  readonly isLast: boolean;
}

/** A read of a range. `keysOnly` gives empty values, and lets a damaged range be read, so that its keys can be deleted. */
export interface SliceOptions extends IterateOptions {
  readonly keysOnly?: boolean | undefined;
}

/** Reads LevelDB as it is now. Each call may see more of what was written than the one before. */
export interface CurrentReader {
  readonly path: string | undefined;
  getSync(key: Uint8Array): Uint8Array | undefined;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  readSlice(options: SliceOptions, limit: SliceLimit): Promise<Slice>;
}

/** A slice as a view shows it, and the rest of its range unless the slice is the last. */
interface CorrectedSlice {
  readonly pairs: KeyValue[];
  readonly next: SliceOptions | undefined;
}

/** Bytes after which a slice ends early. LevelDB's default of 16 KiB makes a scan of 1 KiB values twelve times slower. */
const sliceBytes = 1024 * 1024;
/** LevelDB counts the checksums of values too. A slice that fell short of a scan's bytes by those would need a second one. */
const storedShare = 1 + 1 / 32;
/** An iteration keeps so much in memory, and the rest on the disk. */
const maxIterationBytes = 4 * 1024 * 1024;

/**
 * The database as it was at one moment, without a snapshot of LevelDB: what LevelDB has now, corrected by the values that were
 * different then. The view keeps these values: first those that had yet to be written when it was made, and from then on the value of each
 * key that a write is about to change. So a view may stay open for long, and writes go on.
 */
export class LevelView implements EngineReader, OldValueSink {
  readonly #current: CurrentReader;
  readonly #kept: KeptValues;
  readonly #pairsPerSlice: number;
  /** Why the view no longer knows what some key was. */
  #loss: EngineError | undefined;
  /** Whether the view is read once and forwards, which alone looks into the spill. */
  #maySpill = false;
  #spill: ValueSpill | undefined;
  #spilling: Promise<void> | undefined;

  /** `ranges` are all that will be read; `pending` is what was still to be written to them. */
  constructor(
    current: CurrentReader,
    ranges: readonly KeyRange[],
    pending: readonly PendingOperation[],
    limits: EngineLimits = defaultEngineLimits,
  ) {
    this.#pairsPerSlice = limits.pairsPerSlice;
    this.#current = current;
    this.#kept = new KeptValues(ranges);
    // Copies: a caller may use the memory of its batch again once that is written.
    for (const { key, value } of pending) this.keep(key, copyOf(value));
  }

  get path(): string | undefined {
    return this.#current.path;
  }

  get keptBytes(): number {
    return this.#kept.bytes;
  }

  needs(key: Uint8Array): boolean {
    try {
      return this.#loss === undefined && this.#kept.needs(key) && this.#spill?.has(key) !== true;
    } catch (error) {
      this.lose(toEngineError(error, 'reading what was kept for a snapshot', this.path));
      return false;
    }
  }

  relieve(): Promise<void> | undefined {
    const { path } = this;
    if (!this.#maySpill || path === undefined || this.#kept.bytes < maxIterationBytes) return undefined;
    this.#spilling = this.#moveToSpill(path).catch((error: unknown) => {
      this.lose(toEngineError(error, 'keeping values for a snapshot', path));
    });
    return this.#spilling;
  }

  /** Removes what the view has on the disk; `undefined` if it has nothing. Never rejects, since the next start removes what is left. */
  close(): Promise<void> | undefined {
    this.#maySpill = false;
    return this.#spilling?.then(() => this.#spill?.remove()).catch(() => {});
  }

  keep(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#kept.keep(key, value);
  }

  lose(error: EngineError): void {
    this.#loss = error;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    this.#checkKey(key);
    const values = this.#kept;
    const value = values.has(key) ? undefined : this.#current.getSync(key);
    this.#checkLoss();
    // Asked again: what was read may be newer than the view, and then the value was kept before.
    return values.has(key) ? copyOf(values.get(key)) : value;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    this.#checkKey(key);
    const values = this.#kept;
    const value = values.has(key) ? undefined : await this.#current.get(key);
    this.#checkLoss();
    return values.has(key) ? copyOf(values.get(key)) : value;
  }

  async scan(options: ScanOptions & SliceOptions): Promise<KeyValue[]> {
    const limit = options.limit ?? Number.POSITIVE_INFINITY;
    const maxBytes = options.maxBytes ?? Number.POSITIVE_INFINITY;
    let found: KeyValue[] = [];
    let count = 0;
    let bytes = 0;
    if (limit < 1) return found;
    this.#checkRange(options);
    for (let rest: SliceOptions | undefined = options, growth = 1; rest !== undefined; growth *= 2) {
      // A slice is for what is missing, and for more if the corrections have taken pairs out of those before it.
      const pairs = Math.min((limit - count) * growth, this.#pairsPerSlice);
      const sliceLimit = sliceLimitOf(pairs, Math.ceil((maxBytes - bytes) * growth * storedShare));
      const slice: CorrectedSlice = this.#correct(await this.#current.readSlice(rest, sliceLimit), rest);
      rest = slice.next;
      if (count === 0) found = slice.pairs;
      else for (const pair of slice.pairs) found.push(pair);
      while (count < found.length) {
        const { key, value } = found[count++] as KeyValue;
        bytes += key.length + value.length;
        if (count >= limit || bytes >= maxBytes) return found.slice(0, count);
      }
    }
    return found;
  }

  async *iterate(options: IterateOptions, batchSize = 256): AsyncIterable<KeyValue[]> {
    for await (const pairs of this.#slices(options, batchSize)) {
      for (let start = 0; start < pairs.length; start += batchSize) {
        yield pairs.length <= batchSize ? pairs : pairs.slice(start, start + batchSize);
      }
    }
  }

  /** Like {@link iterate}, for a view that is read once: what was passed need not be kept any more. */
  async *iterateOnce(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]> {
    this.#maySpill = options.reverse !== true;
    for await (const pairs of this.iterate(options, batchSize)) {
      this.#kept.ranges = [rangeBehind(options, pairs.at(-1) as KeyValue)];
      yield pairs;
    }
  }

  async *#slices(options: SliceOptions, size: number): AsyncIterable<KeyValue[]> {
    this.#checkRange(options);
    const limit = sliceLimitOf(size, sliceBytes);
    let rest: SliceOptions = options;
    for (;;) {
      const { next, pairs } = this.#correct(await this.#current.readSlice(rest, limit), rest);
      if (this.#spill !== undefined)
        yield* withSpilled(pairs, this.#spill, { start: rest.start, end: next?.start ?? rest.end });
      else if (pairs.length > 0) yield pairs;
      if (next === undefined) return;
      rest = next;
    }
  }

  /** Puts kept values in the place of what LevelDB has in the first slice of `rest`. */
  #correct({ isLast, pairs }: Slice, rest: SliceOptions): CorrectedSlice {
    if (rest.keysOnly !== true) this.#checkLoss();
    const last = pairs.at(-1);
    const next = isLast || last === undefined ? undefined : rangeBehind(rest, last);
    const reverse = rest.reverse === true;
    const start = reverse && next !== undefined ? (next.end as Uint8Array) : rest.start;
    const end = !reverse && next !== undefined ? next.start : rest.end;
    const kept = this.#kept.within({ start, end });
    if (kept.length === 0) return { pairs, next };
    if (reverse) kept.reverse();
    return { pairs: merge(pairs, kept, reverse ? -1 : 1), next };
  }

  /** No value is kept meanwhile, because writes wait. A reader finds each value in memory until it is in the spill. */
  async #moveToSpill(path: string): Promise<void> {
    this.#spill ??= await ValueSpill.create(path);
    await this.#spill.add(this.#kept.within({ start: new Uint8Array(0) }));
    this.#kept.clear();
  }

  #checkLoss(): void {
    if (this.#loss !== undefined) throw this.#loss;
  }

  #checkKey(key: Uint8Array): void {
    checkKey(key);
    assert(this.#kept.contains(key), 'a key outside the ranges of its snapshot');
  }

  #checkRange({ start, end }: KeyRange): void {
    if (hasEnd(end) && compareBytes(start, end) >= 0) return;
    const contains = (range: KeyRange): boolean =>
      compareBytes(start, range.start) >= 0 &&
      (!hasEnd(range.end) || (hasEnd(end) && compareBytes(end, range.end) <= 0));
    assert(this.#kept.ranges.some(contains), 'a range outside those of its snapshot');
  }
}

/** The pairs of a range, corrected by what the spill has there. That may be far more than the pairs, after many deletes. */
async function* withSpilled(
  pairs: readonly KeyValue[],
  spill: ValueSpill,
  { end, start }: KeyRange,
): AsyncIterable<KeyValue[]> {
  let rest = [...pairs];
  for (let from = start; ;) {
    const spilled = await spill.read({ start: from, end });
    const [last] = spilled.at(-1) ?? [];
    if (last === undefined) break;
    const merged = merge(
      rest.filter(({ key }) => compareBytes(key, last) <= 0),
      spilled,
      1,
    );
    rest = rest.filter(({ key }) => compareBytes(key, last) > 0);
    from = successorOf(last);
    if (merged.length > 0) yield merged;
  }
  if (rest.length > 0) yield rest;
}

/** The rest of a range behind `last`. */
function rangeBehind({ end, keysOnly, reverse, start }: SliceOptions, last: KeyValue): SliceOptions {
  return reverse === true
    ? { start, end: last.key, reverse, keysOnly }
    : { start: successorOf(last.key), end, reverse, keysOnly };
}

function sliceLimitOf(pairs: number, maxBytes: number): SliceLimit {
  return { pairs, bytes: Math.max(1, Math.min(maxBytes, sliceBytes)) };
}

function copyOf(value: Uint8Array | undefined): Uint8Array | undefined {
  return value === undefined ? undefined : copyToBuffer(value);
}

/** Both lists are in the order of `direction`; where both have a key, `kept` counts. */
function merge(
  pairs: readonly KeyValue[],
  kept: readonly (readonly [Uint8Array, Uint8Array | undefined])[],
  direction: 1 | -1,
): KeyValue[] {
  const merged: KeyValue[] = [];
  let position = 0;
  for (const [key, value] of kept) {
    for (; position < pairs.length; position += 1) {
      const pair = pairs[position] as KeyValue;
      const order = compareBytes(pair.key, key) * direction;
      if (order > 0) break;
      if (order < 0) merged.push(pair);
    }
    if (value !== undefined) merged.push({ key: Buffer.from(key), value: Buffer.from(value) });
  }
  for (; position < pairs.length; position += 1) merged.push(pairs[position] as KeyValue);
  return merged;
}
