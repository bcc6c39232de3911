// A rewrite passes a collection in pieces, in the order of its keys. A piece is a transaction that reads the rewrite's record, changes the entries
// behind the record's key, and moves the record on. So whichever process takes a piece, and however late, each entry is changed once: of
// two pieces from the same place only one commits. A writer that changes an entry meanwhile makes the piece run again.
//
// The record is stored like an entry, as JSON: { after: the last key in base64, read, changed, isFinished }. It stays after the end.

import { compareKeys, rewriteKey, successorOf } from '@flotilla/region';
import { type BytePair, CallTime, type EntryAccess, type KeyTable, TransactionError } from '@flotilla/txn-client';
import { contentOf, entryValue } from '@flotilla/txn-format';
import { checkOptions, invalid, shown } from './call-options.ts';
import type { CollectionDependencies } from './collection-dependencies.ts';
import type { CollectionShape } from './entries/collection-shape.ts';
import { checkStillObject, deleteEntry, rethrowFor } from './entries/entry-change.ts';
import { runAsClosure } from './entries/running-closures.ts';
import { withExpiry } from './entries/write-expiry.ts';
import type { IndexWorkOptions } from './indexes/index-calls.ts';
import type { IndexDependencies } from './indexes/index-dependencies.ts';
import { reporterOf, workOptions } from './indexes/index-management.ts';
import { isSameValue } from './temporal-parts.ts';
import { bytesOfText } from './values/value-codec.ts';

/** The options of `rewrite`. `timeoutMs` is the time of each piece. */
export type RewriteOptions = IndexWorkOptions;

/** What a rewrite has done, in all calls with its name together. */
export interface RewriteResult {
  readonly read: number;
  readonly changed: number;
}

interface RewriteRecord extends RewriteResult {
  readonly after?: string | undefined;
  readonly isFinished: boolean;
}

const unbegun: RewriteRecord = { read: 0, changed: 0, isFinished: false };
const maxNameLength = 128;
/** A piece ends with the entry that reaches one of these. The longer a piece takes, the more writers get in its way. */
const maxPiece = { entries: 1_024, bytes: 4 * 1024 * 1024, ms: 1_000 };
const firstPieceEntries = 256;
/** Pieces grow beyond that only from so many writes down, rows included, so that one request can still commit them. */
const smallPiece = { keys: 1_024, bytes: 256 * 1024 };
/** After these failures the record tells where to go on. */
const passingCodes = new Set(['outcomeUnknown', 'conflict', 'deadlock', 'lockTimeout']);
/** So many of them in a row, while nobody moves the record, end the call. */
const maxFailures = 3;

/** See `KeylessWrites.rewrite`. `checkWrites` may refuse a rewrite that has work left. */
export async function rewriteEntries<Value, Key>(
  deps: CollectionDependencies,
  shape: CollectionShape<Value, Key>,
  name: string,
  change: (value: Value, key: Key) => unknown,
  given: RewriteOptions = {},
  checkWrites: (time: CallTime) => Promise<void>,
): Promise<RewriteResult> {
  if (typeof name !== 'string' || name === '' || name.length > maxNameLength) {
    throw invalid(
      `rewrite: expected a name of 1 to ${maxNameLength} characters, and then a function; got ${shown(name)}`,
    );
  }
  bytesOfText('name', name);
  if (typeof change !== 'function') throw invalid(`rewrite: expected a function, got ${shown(change)}`);
  const options = checkOptions('rewrite', given, workOptions);
  const guarded = (value: Value, key: Key) => runAsClosure(deps.home, 'rewrite', () => change(value, key));
  return new Rewrite(deps, shape, name, guarded, options).run(checkWrites);
}

class Rewrite<Value, Key> {
  readonly #deps: IndexDependencies;
  readonly #shape: CollectionShape<Value, Key>;
  readonly #name: string;
  readonly #change: (value: Value, key: Key) => unknown;
  readonly #options: RewriteOptions;
  readonly #recordKey: Uint8Array;
  /** The entries of the next piece. Halves with each conflict, and doubles with each piece that has none. */
  #size = firstPieceEntries;
  /** The record as it was last read or committed. */
  #record = unbegun;
  #failures = 0;
  /** What the last piece has written. Its commit adds the rows to `buffer`. */
  #written: { readonly buffer: KeyTable | undefined; readonly bytes: number } | undefined;

  constructor(
    deps: IndexDependencies,
    shape: CollectionShape<Value, Key>,
    name: string,
    change: (value: Value, key: Key) => unknown,
    options: RewriteOptions,
  ) {
    this.#deps = deps;
    this.#shape = shape;
    this.#name = name;
    this.#change = change;
    this.#options = options;
    this.#recordKey = rewriteKey(shape.name, name);
  }

  async run(checkWrites: (time: CallTime) => Promise<void>): Promise<RewriteResult> {
    const { signal, timeoutMs } = this.#options;
    const reader = await this.#deps.snapshotReader({ signal, timeoutMs });
    this.#note(this.#recordIn(await reader.readPairs([this.#recordKey])));
    if (!this.#record.isFinished) {
      await checkWrites(new CallTime(this.#deps, { signal, timeoutMs }));
      const report = await reporterOf(this.#deps, this.#shape as CollectionShape<unknown, unknown>, this.#options);
      while (!this.#record.isFinished) {
        report(this.#record.read);
        await this.#takePiece();
      }
      report('all');
    }
    return { read: this.#record.read, changed: this.#record.changed };
  }

  async #takePiece(): Promise<void> {
    const { signal, timeoutMs } = this.#options;
    const size = this.#size;
    try {
      const record = await this.#deps.transact(
        (tx) => {
          if (tx.attempt > 1) this.#shrink();
          return this.#writePiece(tx.entries());
        },
        { signal, timeoutMs },
      );
      this.#note(record);
      if (this.#size === size) this.#size = Math.min(2 * size, this.#mostEntriesAfter(size));
    } catch (error) {
      const code = error instanceof TransactionError ? error.code : '';
      // The rows of indexes count towards the size of a transaction.
      const isTooLarge = code === 'transactionTooLarge' && this.#size > 1;
      if (!isTooLarge && (!passingCodes.has(code) || ++this.#failures >= maxFailures)) throw error;
      this.#shrink();
    }
  }

  /** Returns the record as the commit will leave it. */
  async #writePiece(entries: EntryAccess): Promise<RewriteRecord> {
    const { clock } = this.#deps.runtime;
    const endMs =
      clock.monotonicMs() + Math.min(maxPiece.ms, (this.#options.timeoutMs ?? Number.POSITIVE_INFINITY) / 4);
    const reader = await entries.reader();
    const before = this.#recordIn(await reader.readPairs([this.#recordKey]));
    this.#note(before);
    if (before.isFinished) return before;
    const whole = this.#shape.storedRange({});
    const start =
      before.after === undefined
        ? whole.start
        : successorOf(Buffer.concat([this.#shape.prefix, Buffer.from(before.after, 'base64')]));
    let { changed, read } = before;
    let bytes = 0;
    let after: string | undefined;
    for await (const pair of reader.scanPairs({ ...whole, start }, this.#size)) {
      const value = await this.#rewritten(pair);
      if (value !== pair.value) {
        reader.keepFound?.(pair);
        entries.write(pair.key, value);
        changed += 1;
      }
      read += 1;
      bytes += Math.max(pair.value.length, value?.length ?? 0);
      if (read - before.read < this.#size && bytes < maxPiece.bytes && clock.monotonicMs() < endMs) continue;
      after = Buffer.from(pair.key.subarray(this.#shape.prefix.length)).toString('base64');
      break;
    }
    this.#written = { buffer: reader.ownWrites, bytes };
    const record: RewriteRecord = { after, read, changed, isFinished: after === undefined };
    entries.write(this.#recordKey, entryValue(JSON.stringify(record), undefined));
    return record;
  }

  /** An entry's next stored value: the present one if the entry stays as it is, and `undefined` if it is deleted. */
  async #rewritten(pair: BytePair): Promise<Uint8Array | undefined> {
    const shape = this.#shape;
    const stored = () => shape.decode(pair.key, pair.value);
    const given = stored();
    const next = await this.#change(given, shape.keyOf(pair.key));
    if (next === deleteEntry) return undefined;
    if (next === undefined) {
      // A forgotten `return` would finish the rewrite without a change, and use its name up. A program's own codec need not decode twice alike.
      if (shape.hasOwnCodec || isSameValue(given, stored())) return pair.value;
      throw invalid(
        `rewrite of ${shape.describe(pair.key)}: the function has changed its argument and returned undefined; return the new value`,
      );
    }
    checkStillObject('rewrite', shape, pair.key, given, next);
    const content = await shape
      .revisedContent(next, { call: 'rewrite', key: pair.key, stored: pair.value })
      .catch((error: unknown) => rethrowFor(`rewrite of ${shape.describe(pair.key)}`, error));
    const value = withExpiry(content, { keeps: true }, pair.value);
    return compareKeys(value, pair.value) === 0 ? pair.value : value;
  }

  #mostEntriesAfter(size: number): number {
    const { buffer, bytes = 0 } = this.#written ?? {};
    const isSmall = (buffer?.size ?? 0) <= smallPiece.keys && bytes <= smallPiece.bytes;
    return isSmall ? maxPiece.entries : Math.max(size, firstPieceEntries);
  }

  #shrink(): void {
    this.#size = Math.max(1, this.#size >> 1);
  }

  #note(record: RewriteRecord): void {
    if (record.read !== this.#record.read) this.#failures = 0;
    this.#record = record;
  }

  /** Whoever may write the collection can have written the record. Its key is relative, and so cannot lead out of the collection. */
  #recordIn([pair]: readonly (BytePair | undefined)[]): RewriteRecord {
    if (pair === undefined) return unbegun;
    try {
      const { after, changed, isFinished, read } = JSON.parse(Buffer.from(contentOf(pair.value)).toString());
      const hasPlace = isFinished === true || (isFinished === false && typeof after === 'string');
      if (hasPlace && [read, changed].every(Number.isSafeInteger)) return { after, read, changed, isFinished };
    } catch {
      // Refused below.
    }
    throw invalid(`the record of rewrite ${shown(this.#name)} of collection ${shown(this.#shape.name)} cannot be read`);
  }
}
