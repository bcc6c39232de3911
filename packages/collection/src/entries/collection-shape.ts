import { collectionPrefix, compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import { copyToBuffer, utf8TextFrom } from '@flotilla/runtime';
import type { BytePair, WrittenValue } from '@flotilla/txn-client';
import { TransactionError } from '@flotilla/txn-client';
import {
  contentOf,
  contentStartOf,
  expiryOf,
  hasNumberText,
  type Kind,
  kindOf,
  maxCollectionNameLength,
  maxContentBytes as maxValueBytes,
  numberIn,
  parseKeepingNumbers,
} from '@flotilla/txn-format';
import { checkOptions, invalid, shown, shownOwnKey } from '../call-options.ts';
import { checkKey } from '../values/key-schema.ts';
import { checkedValue } from '../values/schema-output.ts';
import { withStoredDigits } from '../values/stored-digits.ts';
import { checkNoneLeftOut, stripsFields, withStoredFields } from '../values/stripped-fields.ts';
import { decodeTupleFrom, encodeTupleBehind, type TupleKey } from '../values/tuple-key.ts';
import {
  bytesOfText,
  type ContentCodec,
  checkedBytes,
  contentCodecOf,
  copyFrom,
  textOf,
  type ValueKind,
} from '../values/value-codec.ts';
import { andThen, isSchema, outputOf, runSchema, type ValueSchema } from '../values/value-schema.ts';
import type { Entry } from './entry.ts';
import type { Bound, RangeBounds } from './key-range.ts';
import {
  compared,
  comparisons,
  equalParts,
  type PartPlaces,
  refuseDisjoint,
  refuseOutside,
  type Span,
  spanOfKind,
  spanOfParts,
  withinKind,
} from './part-bounds.ts';
import { type GappedRange, joined, limitsAs } from './stretches.ts';
import { formatVersion } from './version.ts';
import { type WriteExpiry, withExpiry } from './write-expiry.ts';

/** How a collection's keys and values are given and returned. The choice is the program's, and is not stored. */
export type CollectionOptions = {
  /** `'json'` unless given. A schema checks each value that is written. */
  readonly values?: ValueKind | undefined;
  /** A schema for values that are not stored as JSON. */
  readonly schema?: ValueSchema | undefined;
  /** Lets leaders apply patches although the collection has a schema, which then checks no patch. */
  readonly uncheckedPatches?: boolean | undefined;
  /** `'text'` unless given. A schema describes tuples, and checks the key of each call. */
  readonly keys?: 'text' | 'bytes' | 'tuple' | ValueSchema<TupleKey> | undefined;
};

/** The change of which a value is the result. */
export interface Revision {
  readonly call: 'update' | 'rewrite' | 'patch';
  /** The key and the value of the entry as they are stored. An absent entry has no value. */
  readonly key: Uint8Array;
  readonly stored: Uint8Array | undefined;
  /** Applies the same change to another copy of the stored value, which only a patch can do. */
  readonly repeat?: (before: unknown) => unknown;
  /** May refuse what the schema has made of the value. */
  readonly checkOutput?: (output: unknown) => void;
}

/** A range of stored keys that has an end. */
export interface StoredRange extends GappedRange {
  readonly end: Uint8Array;
}

/** The names of the bounds of a range. */
export const boundOptions = {
  equals: true,
  gt: true,
  gte: true,
  lt: true,
  lte: true,
  prefix: true,
  start: true,
  after: true,
  end: true,
} as const;

const keyCodecs = {
  text: { encode: behindPrefix(bytesOfText), decode: (key: Uint8Array, from: number) => textOf(key, 'key', from) },
  bytes: { encode: behindPrefix(checkedBytes), decode: copyFrom },
  tuple: { encode: encodeTupleBehind, decode: decodeTupleFrom },
} as const;

type Content = string | Uint8Array;

/** With the longest name this stays below the limit of a transactional key. */
const maxKeyBytes = 7 * 1024;

/** Turns the keys and values of one collection into those of transactions, and back. */
export class CollectionShape<Value, Key> {
  readonly name: string;
  readonly hasTextKeys: boolean;
  readonly keyKind: keyof typeof keyCodecs;
  /** Whether only this program can read the values. */
  readonly hasOwnCodec: boolean;
  /** Whether the values are JSON, which has no dates, bigints or bytes. */
  readonly hasJsonValues: boolean;
  /** Whether any number may be stored, as its decimal text. Then a leader can add to it. */
  readonly hasPlainNumbers: boolean;
  /** Who can apply a patch. A leader runs neither schemas nor codecs, and text or bytes have no fields. */
  readonly patchedBy: 'leader' | 'client' | undefined;
  /** The options that decide how values are checked and stored. */
  readonly valueRules: readonly unknown[];
  readonly #prefix: Uint8Array;
  readonly #keys: (typeof keyCodecs)[keyof typeof keyCodecs];
  readonly #keySchema: ValueSchema | undefined;
  readonly #values: ContentCodec;
  readonly #schema: ValueSchema | undefined;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(name: string, options: CollectionOptions = {}) {
    if (
      typeof name !== 'string' ||
      name === '' ||
      name.length > 2 * maxCollectionNameLength ||
      [...name].length > maxCollectionNameLength
    ) {
      throw invalid(`name: a collection's name has 1 to ${maxCollectionNameLength} characters, got ${shown(name)}`);
    }
    bytesOfText('name', name);
    if ((options as { updateSchema?: unknown } | null)?.updateSchema !== undefined) {
      const advice = 'give the schema of the stored values as schema, and convert values before the write';
      throw invalid(`updateSchema: one schema checks all writes; ${advice}`);
    }
    checkOptions('collection', options, {
      values: true,
      schema: true,
      uncheckedPatches: true,
      keys: true,
      indexes: true,
    });
    const { keys: givenKeys = 'text', uncheckedPatches = false, values = 'json' } = options;
    if (typeof uncheckedPatches !== 'boolean')
      throw invalid(`uncheckedPatches: must be true or false, got ${shown(uncheckedPatches)}`);
    const keys = isSchema(givenKeys) ? 'tuple' : givenKeys;
    if (!Object.hasOwn(keyCodecs, keys))
      throw invalid(`keys: must be 'text', 'bytes' or 'tuple', or a Standard Schema of a tuple; got ${shown(keys)}`);
    const { schema = isSchema(values) ? values : undefined } = options;
    if (schema !== undefined && !isSchema(schema))
      throw invalid(`schema: must be a Standard Schema, got ${shown(schema)}`);
    if (isSchema(values) && schema !== values) throw invalid('schema: cannot be combined with a schema in values');
    this.name = name;
    this.hasTextKeys = keys === 'text';
    this.keyKind = keys;
    this.hasOwnCodec = typeof values !== 'string' && !isSchema(values);
    this.hasJsonValues = values === 'json' || isSchema(values);
    this.valueRules = [values, schema];
    this.#prefix = collectionPrefix(name);
    this.#keys = keyCodecs[keys];
    this.#keySchema = isSchema(givenKeys) ? givenKeys : undefined;
    this.#values = contentCodecOf(values);
    this.#schema = schema;
    this.hasPlainNumbers = schema === undefined && typeof values === 'string' && values !== 'structured';
    const isChecked = this.hasOwnCodec || (schema !== undefined && !uncheckedPatches);
    if (values !== 'text' && values !== 'bytes') this.patchedBy = isChecked ? 'client' : 'leader';
  }

  /** What all stored keys of the collection begin with. */
  get prefix(): Uint8Array {
    return this.#prefix;
  }

  /** A whole key, which the schema of the keys has to accept. */
  storedKey(key: Key, field = 'key'): Uint8Array {
    const stored = this.storedBound(key, field);
    if (this.#keySchema !== undefined) checkKey(this.#keySchema, field, key as TupleKey);
    return stored;
  }

  /** A place among the keys, which need not be a key itself. */
  storedBound(key: Bound<Key>, field = 'key'): Uint8Array {
    const stored = this.#keys.encode(this.#prefix, field, key);
    const bytes = stored.length - this.#prefix.length;
    if (bytes > maxKeyBytes) throw invalid(`${field}: ${bytes} bytes, the limit is ${maxKeyBytes}`);
    return stored;
  }

  /** Whether a schema checks the values. */
  get hasSchema(): boolean {
    return this.#schema !== undefined;
  }

  /**
   * What a `put` stores. That depends on the key's present entry if the expiry is kept, or if the schema strips a field of the value. Copies the
   * value at once, and returns a promise only for an asynchronous schema.
   */
  storedValue(value: unknown, expiry: WriteExpiry): WrittenValue | Promise<WrittenValue> {
    const schema = this.#schema;
    if (schema === undefined) return putValue(this.#encode(value), expiry);
    return andThen(checkedValue(schema, value), ({ given, output }) => {
      const content = this.#encode(output);
      if (!stripsFields(given, output)) return putValue(content, expiry);
      const ifAbsent = withExpiry(content, expiry);
      const over = (present: Uint8Array) => {
        // The caller may have changed a Date or bytes of the output meanwhile.
        const own = this.hasOwnCodec ? output : this.#decodeIfPossible(ifAbsent);
        return andThen(withStoredFields(schema, this.#decodeIfPossible(present), given, own), (whole) =>
          withExpiry(whole === own ? contentOf(ifAbsent) : this.#encode(whole), expiry, present),
        );
      };
      return { ifAbsent, over };
    });
  }

  /** Checks and encodes the value of a job. That passes its schema only once, so the schema may convert it. */
  content(value: unknown): Content | Promise<Content> {
    if (this.#schema === undefined) return this.#encode(value);
    return andThen(runSchema(this.#schema, value), (result) => this.#encode(outputOf(result)));
  }

  /** Checks and encodes a value that a change has made of the stored one, by the rules of `put`. Its numbers also keep their stored digits. */
  async revisedContent(value: unknown, { call, checkOutput, key, repeat, stored }: Revision): Promise<Content> {
    const schema = this.#schema;
    let result = value;
    if (schema !== undefined) {
      const { given, output } = await checkedValue(schema, value);
      checkOutput?.(output);
      const isStripped = stripsFields(given, output);
      // The change may have altered the value that it got.
      const before = stored && (isStripped || call === 'update') ? this.decode(key, stored) : undefined;
      if (call === 'update') await checkNoneLeftOut(schema, before, value);
      result = isStripped ? await withStoredFields(schema, before, given, output) : output;
    }
    const text = stored && this.#values.isAsIndexed && utf8TextFrom(stored, contentStartOf(stored));
    if (!text || !hasNumberText(text)) return this.#encode(result);
    const exact = parseKeepingNumbers(text);
    const digits = { value: repeat === undefined ? exact : repeat(exact), isInPlace: repeat !== undefined };
    return this.#encode(withStoredDigits(result, digits, this.hasJsonValues));
  }

  /** Encodes what is no value of the collection, but travels in the format of its values. */
  uncheckedContent(value: unknown): Content {
    return this.#encode(value);
  }

  /** The stored keys that lie within all bounds. The start may lie behind the end. A read may go on behind the key of an earlier one, and a `clear` never does. */
  storedRange(range: RangeBounds<Bound<Key>>, isReverse = false, isClear = false): StoredRange {
    const { after, end, prefix, start } = range;
    const isTuple = this.keyKind === 'tuple';
    const equal = equalParts(range, 'part');
    let first: Span | undefined;
    if (equal !== undefined) first = this.#spanOf('equals', isTuple ? equal : range.equals);
    else if (prefix !== undefined && isTuple) first = this.#spanOf('prefix', prefix);
    else if (prefix !== undefined) first = spanOfBeginning(this.storedBound(prefix, 'prefix'));
    const whole = first ?? spanOfBeginning(this.#prefix);
    const places: PartPlaces = {
      spanOf: (name, part) => {
        if (isTuple) return this.#spanOf(name, [...(equal ?? []), part]);
        throw invalid(
          `unknown option ${shown(name)} for keys that are no tuples; their bounds are start, after and end`,
        );
      },
      kindSpanOf: (part) => spanOfKind(whole.start, tupleKindOf(part)),
    };
    // This also refuses limits that cannot work.
    let within: Span & Pick<GappedRange, 'gap'> = compared(whole, range, places);
    if (comparisons.some((name) => kindOf(range[name]) === 'number')) {
      const stretchOf = (type: 'number' | 'bigint') =>
        limitsAs(type, range).reduce<Span>((span, limit) => compared(span, limit, places), whole);
      within = joined(stretchOf('number'), stretchOf('bigint'));
    }
    const keyOf = (name: string, bound: Bound<Key>): Uint8Array => {
      const key = this.storedBound(bound, name);
      const check = isTuple || equal !== undefined ? refuseOutside : refuseDisjoint;
      if (first !== undefined) check(first, name, key, () => `collection ${shown(this.name)}`);
      return key;
    };
    const lows = [within.start];
    const highs = [within.end];
    if (start !== undefined) lows.push(keyOf('start', start));
    if (after !== undefined) lows.push(successorOf(keyOf('after', after)));
    if (end !== undefined) highs.push(keyOf('end', end));
    let span = { start: lows.sort(compareKeys).at(-1) as Uint8Array, end: highs.sort(compareKeys)[0] as Uint8Array };
    // The last key of an earlier read is a place, behind which keys of every kind follow.
    const limits = [start, isClear ? after : undefined, isReverse ? undefined : end];
    for (const [at, bound] of (isTuple ? limits : []).entries()) {
      const parts = (bound ?? []) as readonly unknown[];
      if (parts.length === 0) continue;
      const [before, last] = [this.storedBound(parts.slice(0, -1) as Key), parts.at(-1)];
      span = withinKind(span, { isEnd: at === 2, before, last, kind: spanOfKind(before, tupleKindOf(last)) });
    }
    return within.gap === undefined ? { ...span, isReverse } : { ...span, isReverse, gap: within.gap };
  }

  /** One key, or the tuples with these first parts. */
  #spanOf(field: string, bound: unknown): Span {
    const key = this.storedBound(bound as Key, field);
    return this.keyKind === 'tuple' ? spanOfParts(key) : { start: key, end: successorOf(key) };
  }

  keyOf(stored: Uint8Array): Key {
    try {
      // A view of a short array that is no Buffer makes V8 move the array out of its heap, which costs more than this copy.
      const whole = Buffer.isBuffer(stored) ? stored : copyToBuffer(stored);
      return this.#keys.decode(whole, this.#prefix.length) as Key;
    } catch (error) {
      throw this.#unreadable(stored, error);
    }
  }

  decode(storedKey: Uint8Array, stored: Uint8Array): Value {
    return this.decodeContent(storedKey, stored, contentStartOf(stored));
  }

  /** The value of a pair, which may have been decoded already. */
  valueIn({ decoded, key, value }: DecodedPair): Value {
    return decoded === undefined ? this.decode(key, value) : (decoded as Value);
  }

  /** A stored value, if the collection reads it as its indexes do, so that one decoding serves both. Otherwise `undefined`. */
  decodeAsIndexed(stored: Uint8Array): unknown {
    try {
      return this.#values.isAsIndexed && this.#values.decode(stored, contentStartOf(stored));
    } catch {
      return undefined;
    }
  }

  decodeContent(storedKey: Uint8Array, content: Uint8Array, from = 0): Value {
    try {
      return this.#values.decode(content, from) as Value;
    } catch (error) {
      throw this.#unreadable(storedKey, error);
    }
  }

  /** The value as `increment` sees it, which is a number in a collection of text or bytes too. */
  numberIn(storedKey: Uint8Array, stored: Uint8Array): unknown {
    if (!this.hasPlainNumbers) return this.decode(storedKey, stored);
    const number = numberIn(stored);
    return Number.isNaN(number) ? undefined : number;
  }

  /** Names a stored key and its collection in a message. A key of another kind than the collection's is shown as bytes. */
  describe(storedKey: Uint8Array): string {
    const bytes = Buffer.from(storedKey.subarray(this.#prefix.length));
    const named = (key: string): string => `key ${key} of collection ${shown(this.name)}`;
    try {
      return named(shownOwnKey(this.#keys.decode(bytes, 0)));
    } catch {
      return named(shown(bytes));
    }
  }

  /** A transaction's own write has an empty version. */
  entryOf(pair: DecodedPair): Entry<Value, Key> {
    const { commitTs, key, startTs = 0n, value } = pair;
    const version = commitTs === undefined ? '' : formatVersion(commitTs, startTs);
    const entry = { key: this.keyOf(key), value: this.valueIn(pair), version };
    const expiresAtMs = expiryOf(value);
    return expiresAtMs === undefined ? entry : { ...entry, expiresAt: new Date(expiresAtMs) };
  }

  /** A put may replace a value that the collection cannot read. */
  #decodeIfPossible(stored: Uint8Array): unknown {
    try {
      return this.#values.decode(stored, contentStartOf(stored));
    } catch {
      return undefined;
    }
  }

  #unreadable(storedKey: Uint8Array, error: unknown): Error {
    // A parser quotes its input, which is the stored value.
    if ((error as Error)?.name === 'SyntaxError')
      return invalid(`${this.describe(storedKey)}: the codec's decode has thrown a SyntaxError for the stored value`);
    const text = `${this.describe(storedKey)}: ${(error as Error).message}`;
    return new TransactionError('invalidArgument', text, error instanceof TransactionError ? {} : { cause: error });
  }

  #encode(value: unknown): Content {
    const content = this.#values.encode(value);
    // A character has at most three bytes, and counting them is a pass over the text.
    const bytes = content.length * 3 <= maxValueBytes ? 0 : Buffer.byteLength(content);
    if (bytes > maxValueBytes) throw invalid(`value: ${bytes} bytes, the limit is ${maxValueBytes}`);
    return content;
  }
}

function putValue(content: Content, expiry: WriteExpiry): WrittenValue {
  const ifAbsent = withExpiry(content, expiry);
  return expiry.keeps ? { ifAbsent, over: (present) => withExpiry(contentOf(ifAbsent), expiry, present) } : ifAbsent;
}

function behindPrefix(encode: (field: string, key: unknown) => Uint8Array): typeof encodeTupleBehind {
  return (prefix, field, key) => {
    const bytes = encode(field, key);
    const stored = Buffer.allocUnsafe(prefix.length + bytes.length);
    stored.set(prefix);
    stored.set(bytes, prefix.length);
    return stored;
  };
}

/** A key with a bigint differs from the key with the equal number, and lies elsewhere. */
function tupleKindOf(part: unknown): Kind | 'bigint' {
  return typeof part === 'bigint' ? 'bigint' : (kindOf(part) as Kind);
}

function spanOfBeginning(start: Uint8Array): Span {
  return { start, end: prefixEnd(start) };
}

/** The pair of an entry, with what `decodeAsIndexed` has given for it. That value goes to one caller alone. */
export type DecodedPair = BytePair & { readonly decoded?: unknown };

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkedLimit({ limit, reverse }: { readonly limit?: unknown; readonly reverse?: unknown }): number {
  if (reverse !== undefined && typeof reverse !== 'boolean')
    throw invalid(`reverse: must be true or false, got ${shown(reverse)}`);
  if (limit === undefined || limit === Number.POSITIVE_INFINITY) return Number.POSITIVE_INFINITY;
  if (Number.isSafeInteger(limit) && (limit as number) >= 0) return limit as number;
  throw invalid(`limit: must be a whole number of at least 0, got ${shown(limit)}`);
}
