import { type Codec, type FieldDescription, kvrpcpb } from '@flotilla/protocol';
import {
  collectionPrefix,
  entriesPrefix,
  fenceKey,
  indexCatalogKey,
  indexJobKey,
  indexRowsPrefix,
  prefixEnd,
  snapshotHoldPrefix,
} from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { maxTimestamp, physicalOf, timestampOf } from '@flotilla/transaction';
import { leaderTimestamp } from '@flotilla/transaction/store';
import { oneOf } from '../draws.ts';
import { weighted } from './draws.ts';
import { usersName } from './index-workload.ts';

/** A key of an honest client, with the start of a transaction that has used it. */
export interface Sighting {
  readonly key: Uint8Array;
  readonly start: bigint;
}

/** The user's key with a large value. */
export const largeKey = 'large';
export const largeValueBytes = 32 * 1024;
/** The large value is larger than any message if it is given so often. */
const repetitions = 600;
const centuryMs = 100 * 365 * 24 * 3_600_000;

/**
 * Makes well-formed requests from the descriptions of their fields, so that a new field gets values too. A run of requests shares a
 * theme: one start timestamp, one key of the user and one foreign key. So later requests meet what earlier ones have left.
 */
export class ArbitraryRequests {
  readonly #random: Random;
  readonly #boundsRandom: Random;
  readonly #collection: string;
  readonly #prefix: Uint8Array;
  readonly #anyContext: () => kvrpcpb.Context | undefined;
  #now = 0n;
  #start = 0n;
  #own: Uint8Array;
  #foreign: Uint8Array = entriesPrefix;

  constructor(random: Random, collection: string, anyContext: () => kvrpcpb.Context | undefined) {
    this.#random = random;
    this.#boundsRandom = random.fork('bounds');
    this.#collection = collection;
    this.#anyContext = anyContext;
    this.#prefix = collectionPrefix(collection);
    this.#own = this.#prefix;
  }

  /** Begins a theme: a transaction of the user's own, or one under the start of an honest transaction. */
  beginTheme(now: bigint, seen: Sighting | undefined): void {
    this.#now = now;
    this.#start = seen !== undefined && this.#random.fraction() < 0.6 ? seen.start : now;
    this.#foreign = seen?.key ?? this.#foreign;
    this.#own = this.#ownKey(`${this.#random.integer(0, this.#random.fraction() < 0.4 ? 3 : 1_000)}`);
    if (this.#random.fraction() < 0.03) this.#own = this.#indexKey();
  }

  /** The fields of a message. Its context is that of any region. */
  fieldsOf(codec: Codec<unknown>): Record<string, unknown> {
    const fields = codec.fields();
    const entries = fields.map((field) => [field.name, field.isRepeated ? this.#listOf(field) : this.#valueOf(field)]);
    return codec.create(Object.fromEntries(entries)) as Record<string, unknown>;
  }

  /** A record that holds old versions back. */
  hold(): { readonly key: Uint8Array; readonly value: Uint8Array } {
    const value = Buffer.alloc(16);
    value.writeBigUInt64BE(this.#timestamp(), 0);
    value.writeBigUInt64BE(BigInt(physicalOf(this.#now) + oneOf(this.#random, [-1, 500, 60_000, centuryMs])), 8);
    return { key: Buffer.from(snapshotHoldPrefix + `${this.#random.integer(0, 1_000)}`.padStart(8)), value };
  }

  /**
   * The fields of a prewrite and of the resolution of its lock, under an honest transaction's start and with that transaction's key as the
   * primary key. Drawn one by one, so many fields hardly ever agree.
   */
  falsePrimary({ key: primaryLock, start: startVersion }: Sighting) {
    const mutations = [kvrpcpb.Mutation.create({ key: this.#own, value: Uint8Array.of(0) })];
    return {
      prewrite: { mutations, primaryLock, startVersion, lockTtl: 1 },
      resolution: { keys: [this.#own], startVersion },
    };
  }

  /** The fields of a lock that is valid, but asks for the large value very many times. */
  greedyLock() {
    const primaryLock = this.#ownKey(largeKey);
    const keys = this.#manyLargeKeys();
    return { keys, primaryLock, startVersion: this.#now, forUpdateTs: this.#now, lockTtl: 1, returnValues: true };
  }

  /** The fields of an entry's write that is valid but for its timestamp, which lies a century ahead. */
  futureWrite() {
    return { key: this.#ownKey('future'), value: Uint8Array.of(0), startTs: this.#now + timestampOf(centuryMs, 0) };
  }

  #manyLargeKeys(): Uint8Array[] {
    return Array<Uint8Array>(repetitions).fill(this.#ownKey(largeKey));
  }

  #listOf(field: FieldDescription): unknown[] {
    if (field.name === 'keys' && this.#random.fraction() < 0.04) return this.#manyLargeKeys();
    const isMostlyEmpty = field.isBigint === true || field.name === 'secondaries';
    const length = oneOf(this.#random, isMostlyEmpty ? [0, 0, 0, 1, 2] : [0, 1, 1, 1, 1, 1, 2, 3]);
    return Array.from({ length }, () => this.#valueOf(field));
  }

  #valueOf({ isBigint, message, name, type }: FieldDescription): unknown {
    if (name === 'context') return this.#anyContext();
    if (name === 'bounds') return this.#bounds();
    if (name === 'extent') return this.#extent();
    if (name === 'collection') return oneOf(this.#random, [this.#collection, this.#collection, usersName, '']);
    // A nearby read needs the permissions for all its reads, and makes the first.
    if (/^(get|scan|count)$/.test(name) && message !== undefined && this.#random.fraction() < 0.5) return undefined;
    // Drawn reads would have most prewrites refused, for a permission or for the flags beside them.
    if (name === 'reads' && this.#random.fraction() < 0.85) return undefined;
    // A precondition that is drawn mostly fails, and would keep nearly all prewrites from leaving locks.
    if (name === 'presumed' && this.#random.fraction() < 0.85) return undefined;
    if (name === 'presumed' && this.#random.fraction() < 0.5) return kvrpcpb.PresumedState.create();
    if (message !== undefined) return this.fieldsOf(message);
    if (type === 'bool') return this.#random.fraction() < (name === 'returnValues' ? 0.7 : 0.25);
    if (type === 'string') return oneOf(this.#random, ['', '', 'write', 'lock']);
    if (type === 'bytes') return name === 'value' ? this.#value() : this.#key(name);
    if (isBigint === true) return this.#timestampFor(name);
    if (type === 'enum') return oneOf(this.#random, [0, 0, 0, 1, 1, 2, 3, 3, 9]);
    if (/ttl/i.test(name)) return oneOf(this.#random, [0, 1, 1, 300, 3_000, 20 * 3_600_000, centuryMs]);
    return oneOf(this.#random, [0, 1, 1, 20, 20, 2 ** 32 - 1]);
  }

  #bounds(): kvrpcpb.SumBounds | undefined {
    const bound = () =>
      oneOf(this.#boundsRandom, [0, 20, Number.NaN, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY]);
    return this.#boundsRandom.fraction() < 0.25 ? { min: bound(), max: bound() } : undefined;
  }

  #extent(): kvrpcpb.CommitExtent | undefined {
    const random = this.#boundsRandom;
    if (random.fraction() < 0.75) return undefined;
    const key = () => oneOf(random, [new Uint8Array(0), this.#own, this.#foreign]);
    return { firstKey: key(), lastKey: key(), writes: oneOf(random, [0, 1, 20, 2 ** 32 - 1]) };
  }

  #key(name: string): Uint8Array {
    const ownEnd = prefixEnd(this.#prefix);
    const isPointer = /primary|secondaries/.test(name);
    return weighted(this.#random, [
      [12, () => (name === 'endKey' ? ownEnd : this.#own)],
      [3, () => this.#ownKey(oneOf(this.#random, ['', '0', '1', '2', '\0', '\xff']))],
      [isPointer ? 6 : 1, () => this.#foreign],
      [isPointer ? 1.5 : 0.2, () => this.#ownKey('p'.repeat(9_000))],
      [
        0.5,
        () => oneOf(this.#random, [new Uint8Array(0), ownEnd, entriesPrefix, fenceKey('lock'), Buffer.from('plain')]),
      ],
    ]);
  }

  /** Values of entries begin with their form, and for some forms with a time. */
  #value(): Uint8Array {
    const value = Buffer.alloc(1_100, '7');
    value[0] = oneOf(this.#random, [0, 0, 0, 1, 2, 2, 9]);
    if (value[0] !== 0) value.writeDoubleBE(oneOf(this.#random, [-1, 0, 0.5, 50, 1e300, Number.NaN]), 1);
    return value.subarray(0, oneOf(this.#random, [0, 1, 2, 2, 10, 10, value.length]));
  }

  #timestampFor(name: string): bigint {
    const isStart = /^(start|lock|name)/.test(name);
    const isOptional = /^(min|max|if|caller)/.test(name);
    return weighted(this.#random, [
      [isStart ? 12 : 1, () => this.#start],
      [isStart ? 1 : 8, () => this.#now + BigInt(this.#random.integer(0, 3))],
      [isOptional ? 20 : 0.3, () => 0n],
      [/^(version|minCommitTs|startTs)$/.test(name) ? 5 : 0.1, () => leaderTimestamp],
      [3, () => this.#timestamp()],
    ]);
  }

  /** A timestamp near one that the user has seen, or far from all. */
  #timestamp(): bigint {
    return weighted(this.#random, [
      [3, () => this.#start + BigInt(this.#random.integer(-2, 3))],
      [3, () => this.#now + timestampOf(this.#random.integer(-3_000, 0), 0)],
      [4, () => this.#now + timestampOf(oneOf(this.#random, [1, 4, 300, 2_500, 2_500, 3_600_000]), 0)],
      [3, () => oneOf(this.#random, [1n, 2n ** 63n - 2n, 2n ** 63n - 2n, 2n ** 63n, maxTimestamp - 1n, maxTimestamp])],
    ]);
  }

  /** The key of a record or a row of the user's own indexes. */
  #indexKey(): Uint8Array {
    const name = this.#collection;
    return oneOf(this.#random, [indexCatalogKey(name), indexJobKey(name), indexRowsPrefix(name)]);
  }

  #ownKey(text: string): Uint8Array {
    return Buffer.concat([this.#prefix, Buffer.from(text, 'latin1')]);
  }
}
