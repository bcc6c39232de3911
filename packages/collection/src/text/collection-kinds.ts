// A collection does not store which kinds of keys and values its programs use. Tools tell them from the entries at both of its ends,
// because a key of another kind sorts to an end: a tuple begins with a lower byte than any printable text.
import { hasCode, utf8BytesOf, utf8TextOf } from '@flotilla/runtime';
import { isStructured, tupleTextOf } from '@flotilla/txn-format';
import { type CollectionCallOptions, invalid } from '../call-options.ts';
import { encodeStructured, structuredText } from '../values/structured-value.ts';
import { valueOfTypedJson } from './typed-json.ts';
import { valueOfText } from './value-text.ts';

/** An entry as a collection with keys and values of bytes gives it. */
interface ByteEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The calls of such a collection that a sample needs. */
interface SampledCollection {
  scan(range: { limit: number; reverse: boolean }, options?: CollectionCallOptions): AsyncIterable<ByteEntry>;
  indexes?(options?: CollectionCallOptions): Promise<readonly unknown[]>;
}

/** What the kinds of a collection are told from. */
export interface CollectionSample {
  readonly entries: readonly ByteEntry[];
  /** Whether the collection has an index. Only one without entries is asked. */
  readonly isIndexed: boolean;
}

/** How the programs of a collection read it, as far as its entries tell. A kind is `undefined` if nothing does. */
export interface CollectionKinds {
  readonly keys: 'text' | 'tuple' | 'bytes' | undefined;
  /** `indexed` is JSON or structured. `scalar` values, such as `7` and `true`, are JSON or text. `other` ones are text or bytes. */
  readonly values: 'json' | 'structured' | 'indexed' | 'scalar' | 'other' | undefined;
  /** Whether there are both tuples and text keys, so that a tuple's text may name two entries. */
  readonly hasStrayKeys: boolean;
}

/** `broken` content begins as an object, an array or a string of JSON does, but is none. */
type ContentKind = 'structured' | 'json' | 'scalar' | 'broken' | 'other';

const entriesAtEachEnd = 8;
/** Of large values fewer are read, so that a write does not wait for many megabytes. */
const bytesAtEachEnd = 1024 * 1024;

/** Reads the first and the last entries. A user who may only write gets an empty sample. */
export async function sampleOf(
  collection: SampledCollection,
  options?: CollectionCallOptions,
): Promise<CollectionSample> {
  const entries = new Map<string, ByteEntry>();
  const read = async (reverse: boolean): Promise<void> => {
    let bytes = 0;
    for await (const entry of collection.scan({ limit: entriesAtEachEnd, reverse }, options)) {
      entries.set(Buffer.from(entry.key).toString('latin1'), entry);
      bytes += entry.value.length;
      if (bytes > bytesAtEachEnd) return;
    }
  };
  try {
    await Promise.all([read(false), read(true)]);
    const indexes = entries.size === 0 ? await collection.indexes?.(options) : undefined;
    return { entries: [...entries.values()], isIndexed: (indexes?.length ?? 0) > 0 };
  } catch (error) {
    if (!hasCode(error, 'denied') && !hasCode((error as Error).cause, 'denied')) throw error;
    return { entries: [], isIndexed: false };
  }
}

/** The kinds of a sample, and of the entry that a write replaces. A few entries that a tool has damaged do not change the result. */
export function kindsOf({ entries, isIndexed }: CollectionSample, replaced?: ByteEntry): CollectionKinds {
  const keys = entries.map(({ key }) => keyKindOf(key));
  const [tuples, texts] = [countOf(keys, 'tuple'), countOf(keys, 'text')];
  const values = [...entries, ...(replaced === undefined ? [] : [replaced])].map(({ value }) => contentKindOf(value));
  const otherKey = keys.includes('bytes') ? 'bytes' : 'text';
  return {
    keys: keys.length === 0 ? undefined : 2 * tuples >= keys.length ? 'tuple' : otherKey,
    values: values.length === 0 ? (isIndexed ? 'indexed' : undefined) : usualContentOf(values),
    hasStrayKeys: tuples > 0 && texts > 0,
  };
}

function usualContentOf(kinds: readonly ContentKind[]): CollectionKinds['values'] {
  const documents = countOf(kinds, 'json') + countOf(kinds, 'structured');
  if (countOf(kinds, 'broken') + countOf(kinds, 'other') > documents) return 'other';
  if (kinds.includes('structured')) return 'structured';
  // Text is stored as it is, so that some of a text collection's values may well be JSON.
  if (kinds.includes('other')) return 'other';
  return documents > 0 ? 'json' : 'scalar';
}

/** Why the programs of a collection could not read an entry; `undefined` if nothing says so. */
export function misfitOf(kinds: CollectionKinds, key: Uint8Array, content: Uint8Array): string | undefined {
  return keyMisfitOf(kinds.keys, key) ?? contentMisfitOf(kinds.values, content);
}

function keyMisfitOf(keys: CollectionKinds['keys'], key: Uint8Array): string | undefined {
  if (keys === 'tuple' && keyKindOf(key) !== 'tuple') return "the collection's keys are tuples, and this key is none";
  if (keys !== 'text') return undefined;
  if (keyKindOf(key) === 'tuple') return "the collection's keys are text, and this key is a tuple";
  return utf8TextOf(key) === undefined ? "the collection's keys are text, and this key is no UTF-8" : undefined;
}

function contentMisfitOf(values: CollectionKinds['values'], content: Uint8Array): string | undefined {
  if (values === undefined || values === 'other') return undefined;
  const kind = contentKindOf(content);
  if (kind === 'json' || kind === 'scalar' || (kind === 'other' && values === 'scalar')) return undefined;
  const known = values === 'indexed' ? 'the collection has an index' : `the collection's values are ${nameOf(values)}`;
  if (kind === 'structured') {
    if (values === 'json' || values === 'scalar') return `${known}, and this value is structured`;
    return structuredText(content) === undefined ? `${known}, and this value is damaged` : undefined;
  }
  const text = utf8TextOf(content);
  if (text === undefined) return `${known}, and this value is no UTF-8`;
  if (text.startsWith('\ufeff')) return `${known}, and this value begins with a byte order mark`;
  if (text.includes('\0')) return `${known}, and this value has zero bytes, as UTF-16 has`;
  const flaw = values === 'structured' ? flawOf(() => valueOfText(text)) : undefined;
  if (flaw !== undefined) return `${known}, and this value cannot be read: ${flaw}`;
  return `${known}, and this value is no JSON: ${flawOf(() => JSON.parse(text))}`;
}

/**
 * The content that a typed value stands for. That is the text itself, except among structured values: there Node's notation, and JSON with
 * marks such as `$date`, give a structured value. A text that is neither stays as it is, for `misfitOf` to judge.
 *
 * @throws {TransactionError} with code `invalidArgument` for a mark with a wrong operand, and for half of a surrogate pair.
 */
export function contentOfText(text: string, values: CollectionKinds['values']): Uint8Array {
  const bytes = utf8BytesOf(text);
  if (bytes === undefined) throw invalid('value: has half of a surrogate pair');
  if (values !== 'structured') return bytes;
  let value: unknown;
  if (flawOf(() => (value = JSON.parse(text))) === undefined) {
    return /\{\s*"\$/.test(text) ? encodeStructured(valueOfTypedJson(value)) : bytes;
  }
  return flawOf(() => (value = valueOfText(text))) === undefined ? encodeStructured(value) : bytes;
}

/** What one key is. Small binary numbers are valid UTF-8 too, so a control character other than white space makes it bytes. */
export function keyKindOf(key: Uint8Array): NonNullable<CollectionKinds['keys']> {
  if (tupleTextOf(key) !== undefined) return 'tuple';
  return /(?![\t\n\r])\p{Cc}/u.test(utf8TextOf(key) ?? '\0') ? 'bytes' : 'text';
}

function contentKindOf(content: Uint8Array): ContentKind {
  if (isStructured(content)) return 'structured';
  const text = utf8TextOf(content);
  if (text === undefined) return 'other';
  const isMarked = /^\s*[{["]/.test(text);
  if (flawOf(() => JSON.parse(text)) === undefined) return isMarked ? 'json' : 'scalar';
  return isMarked ? 'broken' : 'other';
}

function nameOf(values: 'json' | 'scalar' | 'structured'): string {
  return values === 'structured' ? values : 'JSON';
}

function countOf<Kind>(kinds: readonly Kind[], wanted: Kind): number {
  return kinds.filter((kind) => kind === wanted).length;
}

/** The message of what `read` throws. */
function flawOf(read: () => unknown): string | undefined {
  try {
    read();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
