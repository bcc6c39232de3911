import type { Codec, FieldDescription } from '@flotilla/protocol';
import { collectionPrefix, entriesPrefix, fenceKey, prefixEnd, snapshotHoldPrefix } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { maxTimestamp, physicalOf, timestampOf } from '@flotilla/transaction';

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

type Choices<Value> = readonly (readonly [weight: number, make: () => Value])[];

/**
 * Makes well-formed requests from the descriptions of their fields, so that a new field gets values too. A run of requests shares a
 * theme: one start timestamp, one key of the user and one foreign key. So later requests meet what earlier ones have left.
 */
export class ArbitraryRequests {
  readonly #random: Random;
  readonly #prefix: Uint8Array;
  #now = 0n;
  #start = 0n;
  #own: Uint8Array;
  #foreign: Uint8Array = entriesPrefix;

  constructor(random: Random, collection: string) {
    this.#random = random;
    this.#prefix = collectionPrefix(collection);
    this.#own = this.#prefix;
  }

  /** Begins a theme: a transaction of the user's own, or one under the start of an honest transaction. */
  beginTheme(now: bigint, seen: Sighting | undefined): void {
    this.#now = now;
    this.#start = seen !== undefined && this.#random.fraction() < 0.6 ? seen.start : now;
    this.#foreign = seen?.key ?? this.#foreign;
    this.#own = this.#ownKey(`${this.#random.integer(0, this.#random.fraction() < 0.4 ? 3 : 1_000)}`);
  }

  /** The fields of a message, without its context. */
  fieldsOf(codec: Codec<unknown>): Record<string, unknown> {
    const fields = codec.fields().filter(({ name }) => name !== 'context');
    const entries = fields.map((field) => [field.name, field.isRepeated ? this.#listOf(field) : this.#valueOf(field)]);
    return codec.create(Object.fromEntries(entries)) as Record<string, unknown>;
  }

  /** A record that holds old versions back. */
  hold(): { readonly key: Uint8Array; readonly value: Uint8Array } {
    const value = Buffer.alloc(16);
    value.writeBigUInt64BE(this.#timestamp(), 0);
    value.writeBigUInt64BE(BigInt(physicalOf(this.#now) + this.#of([-1, 500, 60_000, centuryMs])), 8);
    return { key: Buffer.from(snapshotHoldPrefix + `${this.#random.integer(0, 1_000)}`.padStart(8)), value };
  }

  #listOf(field: FieldDescription): unknown[] {
    if (field.name === 'keys' && this.#random.fraction() < 0.04) {
      return Array<Uint8Array>(repetitions).fill(this.#ownKey(largeKey));
    }
    const isMostlyEmpty = field.isBigint === true || field.name === 'secondaries';
    const length = this.#of(isMostlyEmpty ? [0, 0, 0, 1, 2] : [0, 1, 1, 1, 1, 1, 2, 3]);
    return Array.from({ length }, () => this.#valueOf(field));
  }

  #valueOf({ isBigint, message, name, type }: FieldDescription): unknown {
    if (message !== undefined) return this.fieldsOf(message);
    if (type === 'bool') return this.#random.fraction() < (name === 'returnValues' ? 0.7 : 0.25);
    if (type === 'string') return this.#of(['', '', 'write', 'lock']);
    if (type === 'bytes') return name === 'value' ? this.#value() : this.#key(name);
    if (isBigint === true) return this.#timestampFor(name);
    if (type === 'enum') return this.#of([0, 0, 0, 1, 1, 2, 3, 3, 9]);
    if (/ttl/i.test(name)) return this.#of([0, 1, 1, 300, 3_000, 20 * 3_600_000, centuryMs]);
    return this.#of([0, 1, 1, 20, 20, 2 ** 32 - 1]);
  }

  #key(name: string): Uint8Array {
    const ownEnd = prefixEnd(this.#prefix);
    const isPointer = /primary|secondaries/.test(name);
    return this.#pick([
      [12, () => (name === 'endKey' ? ownEnd : this.#own)],
      [3, () => this.#ownKey(this.#of(['', '0', '1', '2', '\0', '\xff']))],
      [isPointer ? 6 : 1, () => this.#foreign],
      [isPointer ? 1.5 : 0.2, () => this.#ownKey('p'.repeat(9_000))],
      [0.5, () => this.#of([new Uint8Array(0), ownEnd, entriesPrefix, fenceKey('lock'), Buffer.from('plain')])],
    ]);
  }

  /** Values of entries begin with their form, and for some forms with a time. */
  #value(): Uint8Array {
    const value = Buffer.alloc(1_100, '7');
    value[0] = this.#of([0, 0, 0, 1, 2, 2, 9]);
    if (value[0] !== 0) value.writeDoubleBE(this.#of([-1, 0, 0.5, 50, 1e300, Number.NaN]), 1);
    return value.subarray(0, this.#of([0, 1, 2, 2, 10, 10, value.length]));
  }

  #timestampFor(name: string): bigint {
    const isStart = /^(start|lock)/.test(name);
    const isOptional = /^(min|max|if|caller)/.test(name);
    return this.#pick([
      [isStart ? 12 : 1, () => this.#start],
      [isStart ? 1 : 8, () => this.#now + BigInt(this.#random.integer(0, 3))],
      [isOptional ? 20 : 0.3, () => 0n],
      [3, () => this.#timestamp()],
    ]);
  }

  /** A timestamp near one that the user has seen, or far from all. */
  #timestamp(): bigint {
    return this.#pick([
      [3, () => this.#start + BigInt(this.#random.integer(-2, 3))],
      [3, () => this.#now + timestampOf(this.#random.integer(-3_000, 0), 0)],
      [4, () => this.#now + timestampOf(this.#of([1, 4, 300, 2_500, 2_500, 3_600_000]), 0)],
      [3, () => this.#of([1n, 2n ** 63n - 2n, 2n ** 63n - 2n, 2n ** 63n, maxTimestamp - 1n, maxTimestamp])],
    ]);
  }

  #ownKey(text: string): Uint8Array {
    return Buffer.concat([this.#prefix, Buffer.from(text, 'latin1')]);
  }

  #of<Value>(values: readonly Value[]): Value {
    return values[this.#random.integer(0, values.length)] as Value;
  }

  #pick<Value>(choices: Choices<Value>): Value {
    let left = this.#random.fraction() * choices.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, make] of choices) {
      left -= weight;
      if (left < 0) return make();
    }
    return (choices[0] as Choices<Value>[0])[1]();
  }
}
