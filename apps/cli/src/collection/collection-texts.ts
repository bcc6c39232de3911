import type { Pair } from '@flotilla/client';
import { prefixEnd } from '@flotilla/region';
import { assert, utf8TextOf } from '@flotilla/runtime';
import {
  type CollectionKinds,
  type CollectionSample,
  contentOfText,
  decodedContent,
  encodeTuple,
  fieldOfText,
  isStructured,
  keyKindOf,
  kindsOf,
  misfitOf,
  sampleOf,
  tupleOfText,
} from '@flotilla/transaction';
import type { KeyRange, KeyReads } from '../cluster-connection.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { encodingOf } from '../text-argument.ts';
import type { EntryTexts, KeyUse, TextOptions } from './entry-meaning.ts';

const hexKey = /^0x(?:[0-9a-f]{2})+$/i;
/** No part of a tuple begins with this byte, and only a longer last part goes on with it. */
const behindParts = Uint8Array.of(0xff);
const lastTupleByte = 7;
const whichKey = '--keys tuple or --keys text says which is meant';

/**
 * Reads arguments as the commands show keys and values, by the kinds of the entries that a collection has. Those are read once, and only if
 * they matter. Where they tell nothing, an argument is stored as it is.
 */
export class CollectionTexts implements EntryTexts {
  readonly #context: CommandContext;
  readonly #args: TextOptions;
  readonly #keys: KeyReads;
  /** Whether the arguments are text. With `--hex` or `--base64` they are the stored bytes. */
  readonly #isText: boolean;
  readonly #warned = new Set<string>();
  #sample: Promise<CollectionSample> | undefined;
  #kinds: Promise<CollectionKinds> | undefined;

  constructor(context: CommandContext, args: TextOptions, keys: KeyReads) {
    this.#context = context;
    this.#args = args;
    this.#keys = keys;
    this.#isText = encodingOf(args) === 'utf8';
  }

  async key(given: Uint8Array, use: KeyUse): Promise<Uint8Array> {
    const text = this.#textOf(given);
    if (text === undefined) return given;
    if (this.#args.keys === 'tuple') return tupleBytes(text);
    if (hexKey.test(text)) return this.#keyOfHex(given, text);
    if (!text.startsWith('[')) return given;
    const { hasStrayKeys, keys } = await this.#usualKinds();
    if (keys === undefined && use === 'write' && isTuple(text)) {
      this.#warn(
        'the collection has no keys to go by, so a key in brackets is stored as text; --keys tuple makes a tuple',
      );
    }
    if (keys !== 'tuple' && !hasStrayKeys) return given;
    if (hasStrayKeys) return this.#keyAmongBoth(given, text, use, keys === 'tuple');
    return this.#args.force === true && !isTuple(text) ? given : tupleBytes(text);
  }

  async bound(given: Uint8Array): Promise<Uint8Array> {
    return (await this.#tupleOfBound(given, 'read')) ?? (await this.#bytesOfBound(given));
  }

  async prefix(given: Uint8Array, use: KeyUse): Promise<KeyRange> {
    if (await this.#beginsStrayKey(given)) return { start: given, end: prefixEnd(given) };
    const parts = await this.#tupleOfBound(given, use);
    if (parts?.length === 0) {
      throw new CommandError('--prefix is an empty tuple, and would match every key', exitCode.usage);
    }
    if (parts !== undefined) return { start: parts, end: Buffer.concat([parts, behindParts]) };
    const start = await this.#bytesOfBound(given);
    return { start, end: prefixEnd(start) };
  }

  async value(key: Uint8Array, given: Uint8Array): Promise<Uint8Array> {
    const usual = await this.#usualKinds();
    const first = this.#judged(usual, key, given);
    if (first.misfit === undefined) return first.content;
    // The sample may have missed that the collection has values like the one under this key.
    const value = usual.values === undefined ? undefined : await this.#get(key);
    const kinds = value === undefined ? usual : kindsBesideEmptyKey(await this.#sampled(), { key, value });
    const { content, misfit } = this.#judged(kinds, key, given);
    if (misfit === undefined || this.#args.force === true) return content;
    const other = kinds.values === 'indexed' ? '; --values structured reads dates and the like' : '';
    throw new CommandError(`${misfit}; --force writes it all the same${other}`, exitCode.badData);
  }

  /** A record of a file or of other keys. As `key` and `value`, but JSON always stays as it is, and no key is looked up. */
  async record(given: Pair): Promise<Pair> {
    const key =
      given.key[0] === '['.charCodeAt(0) || this.#args.keys === 'tuple'
        ? await this.#keyOfRecord(given.key)
        : given.key;
    const kinds = await this.#usualKinds();
    const isJson = this.#valuesOf(kinds) === 'structured' && decodedContent(given.value) !== undefined;
    const isExact = isJson && (this.#args.force === true || entryMisfitOf(kinds, key, given.value) === undefined);
    return { key, value: isExact ? given.value : await this.value(key, given.value) };
  }

  /** How the collection stores documents. */
  async documentKind(): Promise<'json' | 'structured'> {
    return this.#valuesOf(await this.#usualKinds()) === 'structured' ? 'structured' : 'json';
  }

  /** Programs read JSON unless they say otherwise, so plain text needs an option where no entry shows that they read text. */
  async refusePlainText(given: Uint8Array): Promise<void> {
    if (!this.#isText || this.#args.values !== undefined || this.#args.force === true) return;
    const { values } = await this.#usualKinds();
    if ((values !== undefined && values !== 'scalar') || decodedContent(given) !== undefined) return;
    const ways =
      "--values text stores it for a collection with values: 'text', and --key NAME --documents stores whole records as JSON";
    throw new CommandError(`the value is no JSON, so a program's get would refuse it; ${ways}`, exitCode.badData);
  }

  async expected(given: Uint8Array): Promise<Uint8Array> {
    return this.#contentOf(await this.#usualKinds(), given);
  }

  /** The entry's content, and why it does not fit. What an option says counts where the entries say nothing. */
  #judged(
    kinds: CollectionKinds,
    key: Uint8Array,
    given: Uint8Array,
  ): { content: Uint8Array; misfit?: string | undefined } {
    const content = this.#contentOf(kinds, given);
    const isStated = this.#args.values === 'structured' && (kinds.values === undefined || kinds.values === 'other');
    const misfit = entryMisfitOf(isStated ? { ...kinds, values: 'structured' } : kinds, key, content);
    if (misfit === undefined && this.#isText && this.#args.values === undefined) this.#warnOfDoubt(kinds, content);
    return { content, misfit };
  }

  #contentOf(kinds: CollectionKinds, given: Uint8Array): Uint8Array {
    const values = this.#valuesOf(kinds);
    if (!this.#isText || values === undefined || values === 'other') return given;
    const unmarked = this.#args.force === true ? undefined : textBehindMark(given);
    const text = unmarked ?? (values === 'structured' ? utf8TextOf(given) : undefined);
    return text === undefined ? given : contentOfText(text, values);
  }

  #valuesOf(kinds: CollectionKinds): CollectionKinds['values'] {
    return this.#args.values === 'text' ? 'other' : (this.#args.values ?? kinds.values);
  }

  #warnOfDoubt({ values }: CollectionKinds, content: Uint8Array): void {
    if (this.#warned.has(noValues)) return;
    if (values !== undefined && values !== 'scalar') return;
    const mayBeMeant = values === 'scalar' || /^[{[\xef\xfe\xff]/.test(String.fromCharCode(content[0] ?? 0));
    if (!mayBeMeant || isStructured(content) || decodedContent(content) !== undefined) return;
    this.#warn(values === 'scalar' ? 'a value is no JSON, unlike the others; a string of JSON has quotes' : noValues);
  }

  /** A collection that has both kinds of keys has mostly been damaged by a tuple's text. */
  async #keyAmongBoth(given: Uint8Array, text: string, use: KeyUse, hasMoreTuples: boolean): Promise<Uint8Array> {
    if (!isTuple(text)) return given;
    const tuple = tupleBytes(text);
    const [isText, isOfTuple] = (await Promise.all([this.#get(given), this.#get(tuple)])).map(Boolean);
    const usual = hasMoreTuples ? tuple : given;
    if (isText !== isOfTuple) return use === 'write' ? usual : isText ? given : tuple;
    if (!isText) return usual;
    const both = `the collection has both a tuple and a text key ${text}`;
    if (use === 'delete') throw new CommandError(both, exitCode.usage, { hint: whichKey });
    this.#warn(`${both}; the ${hasMoreTuples ? 'tuple' : 'text'} is used, unless --keys says otherwise`);
    return usual;
  }

  async #keyOfRecord(given: Uint8Array): Promise<Uint8Array> {
    const text = this.#textOf(given);
    if (text === undefined) return given;
    if (this.#args.keys === undefined && (await this.#usualKinds()).hasStrayKeys && isTuple(text)) {
      throw new CommandError(`the collection has both tuples and text keys; ${whichKey}`, exitCode.badData);
    }
    return this.key(given, 'write');
  }

  /** A terminal shows a key that is no text as `0x00ff`. A key with that very text comes first. */
  async #keyOfHex(given: Uint8Array, text: string): Promise<Uint8Array> {
    const bytes = Buffer.from(text.slice(2), 'hex');
    if (keyKindOf(bytes) !== 'bytes' || (await this.#get(given)) !== undefined) return given;
    return (await this.#usualKinds()).keys === 'bytes' || (await this.#get(bytes)) !== undefined ? bytes : given;
  }

  /** A collection of tuples may have some text keys on purpose, which a prefix without brackets still finds. */
  async #beginsStrayKey(start: Uint8Array): Promise<boolean> {
    const text = this.#args.keys === undefined ? this.#textOf(start) : undefined;
    if (text === undefined || text.startsWith('[') || !(await this.#usualKinds()).hasStrayKeys) return false;
    for await (const page of this.#keys.scanPages({ start, end: prefixEnd(start) }, 1, this.#context.interrupt)) {
      if (page.length > 0) return true;
    }
    return false;
  }

  /** The first parts that a bound names among tuples. A reader may leave out the brackets around one part. */
  async #tupleOfBound(given: Uint8Array, use: KeyUse): Promise<Uint8Array | undefined> {
    const text = this.#textOf(given);
    if (text === undefined || (this.#args.keys ?? (await this.#usualKinds()).keys) !== 'tuple') return undefined;
    if (text.startsWith('[')) return tupleBytes(text);
    if (use === 'read') return encodeTuple('key', [fieldOfText(text)]);
    throw new CommandError("the collection's keys are tuples, and --prefix is none", exitCode.usage, {
      hint: `write it like '["acme"]'; --keys text deletes text keys`,
    });
  }

  async #bytesOfBound(given: Uint8Array): Promise<Uint8Array> {
    const text = this.#textOf(given) ?? '';
    const isHex = hexKey.test(text) && (await this.#usualKinds()).keys === 'bytes';
    const bytes = isHex ? Buffer.from(text.slice(2), 'hex') : given;
    return keyKindOf(bytes) === 'text' ? given : bytes;
  }

  /** `undefined` for a key that is meant as it is. A pipe gets the bytes of a tuple, which a script may give back. */
  #textOf(given: Uint8Array): string | undefined {
    const isAsGiven = !this.#isText || this.#args.keys === 'text' || (given[0] ?? 0) <= lastTupleByte;
    return isAsGiven ? undefined : utf8TextOf(given);
  }

  /** Nothing for a user who may only write, whose sample is empty. */
  async #get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.#sampled()).entries.length === 0 ? undefined : this.#keys.get(key, this.#context.interrupt);
  }

  #sampled(): Promise<CollectionSample> {
    const { queries } = this.#keys;
    assert(queries !== undefined, 'the keys are those of a collection');
    this.#sample ??= sampleOf({
      scan: (range) => queries.entries('bytes').scan(range, queries.limits),
      indexes: queries.indexes,
    });
    return this.#sample;
  }

  #usualKinds(): Promise<CollectionKinds> {
    this.#kinds ??= this.#sampled().then((sample) => kindsBesideEmptyKey(sample));
    return this.#kinds;
  }

  #warn(text: string): void {
    if (!this.#warned.has(text)) this.#context.terminal.writeError(`warning: ${text}\n`);
    this.#warned.add(text);
  }
}

const noValues =
  'the collection has no values to go by, so a value that is no JSON in UTF-8 is stored as it is; --values structured reads dates and the like';

function tupleBytes(text: string): Uint8Array {
  try {
    return encodeTuple('key', tupleOfText(text));
  } catch (cause) {
    const advice = `write it like '["acme", 7]', or give a text key with --keys text and --force`;
    const message = `the key ${text.slice(0, 80)} is no tuple: ${(cause as Error).message}; ${advice}`;
    throw new CommandError(message, exitCode.badData, { cause });
  }
}

/** The empty text and the empty tuple are the same bytes, so that key says nothing about the kind of the others. */
function kindsBesideEmptyKey(sample: CollectionSample, replaced?: Pair): CollectionKinds {
  const { hasStrayKeys, keys } = kindsOf({ ...sample, entries: sample.entries.filter(({ key }) => key.length > 0) });
  return { ...kindsOf(sample, replaced), hasStrayKeys, keys };
}

/** As `misfitOf`, but the empty key fits among keys of any kind. */
function entryMisfitOf(kinds: CollectionKinds, key: Uint8Array, content: Uint8Array): string | undefined {
  return misfitOf(key.length === 0 ? { ...kinds, keys: undefined } : kinds, key, content);
}

function isTuple(text: string): boolean {
  try {
    tupleOfText(text);
    return true;
  } catch {
    return false;
  }
}

/** The text of a file that an editor has saved with a byte order mark; `undefined` for other bytes. */
function textBehindMark(bytes: Uint8Array): string | undefined {
  const [first, second, third] = bytes;
  if (first === 0xef && second === 0xbb && third === 0xbf) return utf8TextOf(bytes.subarray(3));
  const charset = first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : '';
  try {
    return charset === '' ? undefined : new TextDecoder(charset, { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
