import { kvrpcpb } from '@flotilla/protocol';
import { successorOf } from '@flotilla/region';
import { retryPauseMs, runBounded } from '@flotilla/runtime';
import type { ClientParts } from '../client/client-parts.ts';
import { maxReadsUnderWay } from '../client/read-view.ts';
import type { RetryQueue } from '../client/retry-queue.ts';
import type { BytePair } from '../client/snapshot-reader.ts';
import { unlessCancelled } from '../client/time-budget.ts';
import type { ClientTransaction } from '../client/transaction.ts';
import { TransactionError } from '../client/transaction-error.ts';
import { contentOf, entryValue, expiryOf, storedValue } from '../entry-value.ts';
import {
  callOptions,
  checkedTtl,
  checkOptions,
  invalid,
  type CollectionCallOptions as Options,
  shown,
} from './call-options.ts';
import { CallTime, freshReader, withinTime } from './call-time.ts';
import type { ChangeFeeds } from './change-feed.ts';
import { applyBatch, storedWrites } from './collection-batch.ts';
import type {
  BatchWrite,
  Change,
  Collection,
  Condition,
  Entry,
  EntryRange,
  ExpiryOptions,
  KeyRange,
  WatchOptions,
} from './collection-calls.ts';
import { boundOptions, type CollectionShape, checkedLimit, shapes } from './collection-shape.ts';
import { failingWith, preparedNow, scanOptions } from './collection-view.ts';
import { CollectionWatch } from './collection-watch.ts';
import { ConditionError } from './condition-error.ts';
import { type EntryWrite, readEntry, type WrittenEntry, writeEntry } from './entry-calls.ts';
import { scanEntries, visitEntries } from './entry-ranges.ts';
import { formatVersion, looksLikeVersion, parseVersion } from './version.ts';

/** What the collections of one client share. */
export interface CollectionParts extends ClientParts {
  /** Lets the client's updates of one key take turns. */
  readonly turns: RetryQueue;
  readonly feeds: ChangeFeeds;
  readonly transact: <Result>(
    body: (tx: ClientTransaction<unknown>) => Promise<Result>,
    options: Options,
  ) => Promise<Result>;
}

const { EntryOp } = kvrpcpb;
const known = {
  put: { ...callOptions, ttlMs: true, ifVersion: true },
  delete: { ...callOptions, ifVersion: true },
  increment: { ...callOptions, ttlMs: true },
  scan: { ...callOptions, ...scanOptions },
  count: { ...callOptions, ...boundOptions },
  watch: { ...callOptions, after: true, initial: true },
  watched: { ...callOptions, ...boundOptions, key: true, initial: true },
};

/** A collection whose calls go to the regions of their keys. */
export class RoutedCollection<Value, Key> implements Collection<Value, Key> {
  readonly name: string;
  readonly #shape: CollectionShape<Value, Key>;
  readonly #parts: CollectionParts;

  constructor(shape: CollectionShape<Value, Key>, parts: CollectionParts) {
    this.name = shape.name;
    this.#shape = shape;
    this.#parts = parts;
    shapes.set(this, shape as CollectionShape<unknown, unknown>);
  }

  async get(key: Key, options?: Options): Promise<Value | undefined> {
    const pair = await this.#read('get', key, options);
    return pair && this.#shape.decode(pair.key, pair.value);
  }

  async has(key: Key, options?: Options): Promise<boolean> {
    return (await this.#read('has', key, options)) !== undefined;
  }

  async getEntry(key: Key, options?: Options): Promise<Entry<Value, Key> | undefined> {
    const pair = await this.#read('getEntry', key, options);
    return pair && this.#shape.entryOf(pair);
  }

  async getMany(keys: readonly Key[], options?: Options): Promise<(Value | undefined)[]> {
    checkOptions('getMany', options, callOptions);
    if (!Array.isArray(keys)) throw invalid(`keys: must be an array, got ${shown(keys)}`);
    const stored = Array.from(keys, (key, at) => this.#shape.storedKey(key, `keys[${at}]`));
    return withinTime(this.#parts, options, async (time) => {
      const reader = await freshReader(this.#parts, time);
      const values = new Array<Value | undefined>(stored.length);
      await runBounded(stored, maxReadsUnderWay, async (key, at) => {
        const value = await reader.get(key, time);
        values[at] = value && this.#shape.decode(key, value);
      });
      return values;
    });
  }

  async put(key: Key, value: Value, options?: Options & ExpiryOptions & Condition): Promise<string> {
    checkOptions('put', options, known.put);
    const storedKey = this.#shape.storedKey(key);
    const stored = this.#shape.storedValue(value, options?.ttlMs);
    const write = { op: EntryOp.PutEntry, key: storedKey, value: stored instanceof Promise ? await stored : stored };
    const { answer, startTs } = await this.#write(write, options);
    return formatVersion(answer.commitTs, startTs);
  }

  async delete(key: Key, options?: Options & Condition): Promise<void> {
    checkOptions('delete', options, known.delete);
    await this.#write({ op: EntryOp.DeleteEntry, key: this.#shape.storedKey(key) }, options);
  }

  async increment(key: Key, by = 1, options?: Options & ExpiryOptions): Promise<number> {
    checkOptions('increment', options, known.increment);
    if (!Number.isFinite(by)) throw invalid(`by: must be a finite number, got ${shown(by)}`);
    const value = entryValue('', options?.ttlMs === undefined ? undefined : checkedTtl(options.ttlMs));
    return (
      await this.#write({ op: EntryOp.IncrementEntry, key: this.#shape.storedKey(key), value, increment: by }, options)
    ).answer.number;
  }

  async touch(key: Key, ttlMs: number, options?: Options): Promise<boolean> {
    checkOptions('touch', options, callOptions);
    const write = { op: EntryOp.TouchEntry, key: this.#shape.storedKey(key), value: entryValue('', checkedTtl(ttlMs)) };
    return (await this.#write(write, options)).answer.commitTs > 0n;
  }

  async update<Next extends Value | undefined>(
    key: Key,
    change: (value: Value | undefined) => Next | Promise<Next>,
    options?: Options,
  ): Promise<Next> {
    checkOptions('update', options, callOptions);
    if (typeof change !== 'function') throw invalid(`update: expected a function, got ${shown(change)}`);
    const stored = this.#shape.storedKey(key);
    const ticket = this.#parts.turns.ticket();
    const given = options?.timeoutMs === undefined ? undefined : new CallTime(this.#parts, options);
    try {
      await withinTime(this.#parts, options, (time) => unlessCancelled(ticket.awaitTurn([stored]), time.signal));
      // The default time counts from the turn on, so that any number of this client's updates get through.
      return await this.#swap(stored, change, given ?? new CallTime(this.#parts, options), given !== undefined);
    } finally {
      ticket.leave();
    }
  }

  async batch(writes: readonly BatchWrite<Value, Key>[], options: Options = {}): Promise<string> {
    checkOptions('batch', options, callOptions);
    const stored = await storedWrites(this.#shape, writes);
    await withinTime(this.#parts, options, async () => {});
    const { committed } = await this.#parts.transact(async (tx) => {
      await applyBatch(tx, this.#shape, stored);
      return tx;
    }, options);
    return formatVersion(committed?.commit ?? 0n, committed?.start ?? 0n);
  }

  scan(range?: Options & EntryRange<Key>, options?: Options): AsyncGenerator<Entry<Value, Key>> {
    return this.#walk('scan', range, options, (pair) => this.#shape.entryOf(pair));
  }

  keys(range?: Options & EntryRange<Key>, options?: Options): AsyncGenerator<Key> {
    return this.#walk('keys', range, options, ({ key }) => this.#shape.keyOf(key));
  }

  count(range?: Options & KeyRange<Key>, options?: Options): Promise<number> {
    return this.#visit('count', range, options);
  }

  clear(range?: Options & KeyRange<Key>, options?: Options): Promise<number> {
    return this.#visit('clear', range, options);
  }

  watch(
    range: (KeyRange<Key> | { readonly key: Key }) & WatchOptions = {},
    options?: WatchOptions,
  ): AsyncIterableIterator<Change<Value, Key>> {
    try {
      checkOptions('watch', range, known.watched);
      checkOptions('watch', options, known.watch);
      const { after, end, key, prefix, start } = range as KeyRange<Key> & { readonly key?: Key };
      if (typeof after === 'string' && looksLikeVersion(after)) {
        throw invalid(
          'after: in the first argument this is a key; to resume behind a version, call watch(range, { after })',
        );
      }
      if ('key' in range && [after, end, prefix, start].some((bound) => bound !== undefined)) {
        throw invalid('key: cannot be combined with the bounds of a range');
      }
      const one = 'key' in range ? this.#shape.storedKey(key as Key) : undefined;
      const stored = one
        ? { start: one, end: successorOf(one), isReverse: false }
        : this.#shape.storedRange({ after, end, prefix, start });
      const { initial, signal, timeoutMs } = range;
      return new CollectionWatch(this.#parts, this.#parts.feeds, this.#shape, stored, {
        initial,
        signal,
        timeoutMs,
        ...options,
      });
    } catch (error) {
      return failingWith(error);
    }
  }

  #read(call: string, key: Key, options: Options | undefined): Promise<BytePair | undefined> {
    checkOptions(call, options, callOptions);
    const stored = this.#shape.storedKey(key);
    return withinTime(this.#parts, options, (time) => readEntry(this.#parts, stored, time));
  }

  #write(write: EntryWrite, options: (Options & Condition) | undefined): Promise<WrittenEntry> {
    const ifVersion = options?.ifVersion;
    const send = (whole: EntryWrite) =>
      withinTime(this.#parts, options, (time) => writeEntry(this.#parts, whole, time));
    if (ifVersion === undefined) return send(write);
    const { commit, start } = ifVersion === null ? absent : parseVersion('ifVersion', ifVersion);
    // Spelled out, because a spread with further fields takes several microseconds.
    const { key, op = EntryOp.PutEntry, value = noBytes } = write;
    return send({ op, value, key, hasCondition: true, ifCommitTs: commit, ifStartTs: start }).then((written) => {
      const { isConditionFailed, present } = written.answer;
      if (!isConditionFailed) return written;
      throw new ConditionError(this.#shape.describe(write.key), ifVersion, present && this.#shape.entryOf(present));
    });
  }

  /** Reads, changes and writes a key on the condition that it is unchanged, until that holds. */
  async #swap<Next extends Value | undefined>(
    key: Uint8Array,
    change: (value: Value | undefined) => Next | Promise<Next>,
    whole: CallTime,
    hasOwnTimeout: boolean,
  ): Promise<Next> {
    const parts = this.#parts;
    const step = <Result>(work: (time: CallTime) => Promise<Result>) => {
      // A timeout costs a timer and a signal for each step, more than the step itself.
      if (!hasOwnTimeout) return withinTime(parts, { signal: whole.signal }, () => work(whole));
      return withinTime(parts, { signal: whole.signal, timeoutMs: Math.max(1, whole.remainingMs) }, work);
    };
    let pair = await step((time) => readEntry(parts, key, time));
    for (let conflicts = 0; whole.remainingMs > 0; conflicts += 1) {
      const next = await change(pair && this.#shape.decode(key, pair.value));
      // A write that the end of the time cuts off would have an unknown outcome.
      if (conflicts > 0 && whole.isTooLateToAsk) break;
      const content =
        next === undefined ? undefined : contentOf(await this.#shape.storedValue(next as Value, undefined));
      const write = {
        op: content === undefined ? EntryOp.DeleteEntry : EntryOp.PutEntry,
        value: content === undefined ? noBytes : storedValue(content, pair && expiryOf(pair.value)),
        key,
        hasCondition: true,
        ifCommitTs: pair?.commitTs ?? 0n,
        ifStartTs: pair?.startTs ?? 0n,
      };
      const { answer } = await step((time) => writeEntry(parts, write, time));
      if (!answer.isConditionFailed) return next;
      pair = answer.present;
      // The refusal has the newest entry, which a pause would let grow stale. So only every fourth conflict is followed by one.
      if (conflicts % 4 !== 3) continue;
      await parts.runtime.timers.sleep(
        retryPauseMs(1 + (conflicts >> 2), { retryInitialMs: 2, retryMaxMs: 50 }, parts.runtime.random),
      );
      if (whole.isTooLateToAsk) break;
      pair = await step((time) => readEntry(parts, key, time));
    }
    throw new TransactionError('conflict', 'update: others kept changing the key until the time was over');
  }

  #walk<Item>(
    call: 'scan' | 'keys',
    range: Options & EntryRange<Key> = {},
    options: Options | undefined,
    itemOf: (pair: BytePair) => Item,
  ): AsyncGenerator<Item> {
    const parts = this.#parts;
    return preparedNow(() => {
      checkOptions(call, range, known.scan);
      checkOptions(call, options, callOptions);
      const limits = { signal: range.signal, timeoutMs: range.timeoutMs, ...options, limit: checkedLimit(range) };
      const stored = { ...this.#shape.storedRange(range, range.reverse), keysOnly: call === 'keys' };
      return scanEntries(parts, undefined, stored, limits, itemOf);
    });
  }

  async #visit(
    call: 'count' | 'clear',
    range: Options & KeyRange<Key> = {},
    options: Options | undefined,
  ): Promise<number> {
    checkOptions(call, range, known.count);
    checkOptions(call, options, callOptions);
    const limits = { signal: range.signal, timeoutMs: range.timeoutMs, ...options };
    return visitEntries(this.#parts, this.#shape.storedRange(range), call === 'clear', limits);
  }
}

const noBytes = new Uint8Array(0);
const absent = { commit: 0n, start: 0n };
