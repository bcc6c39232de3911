import { types } from 'node:util';
import { currentCall, during } from '@flotilla/client';
import { weightOf } from '@flotilla/client/routing';
import { kvrpcpb } from '@flotilla/protocol';
import { admit, CallTime, TransactionError, type WrittenValue } from '@flotilla/txn-client';
import { clusterKeyOf, describedKey, expiryOf, hasTimeToLive } from '@flotilla/txn-format';
import type { CollectionCallOptions as Options } from './call-options.ts';
import type { CollectionDependencies } from './collection-dependencies.ts';
import type { Condition } from './entries/batch-write.ts';
import { checkCondition } from './entries/collection-batch.ts';
import type { CollectionShape } from './entries/collection-shape.ts';
import { ConditionError } from './entries/condition-error.ts';
import { type EntryWrite, readEntry, type WrittenEntry } from './entries/entry-calls.ts';
import { type EntryChange, valueIfAbsent } from './entries/entry-change.ts';
import { withinTime } from './entries/timed-call.ts';
import type { UpdatePlace } from './entries/update-lines.ts';
import { parseVersion } from './entries/version.ts';
import type { DeclaredUniqueness } from './indexes/declared-uniqueness.ts';
import { changeInTransaction, writeAnyEntry } from './indexes/indexed-writes.ts';

/** A write with the value that it has stored; `undefined` for a deletion. */
type ChangedEntry = WrittenEntry & { readonly value: Uint8Array | undefined };

const { EntryOp } = kvrpcpb;
/** A failed condition brings the newest entry, so that another try costs less than a transaction. */
const maxSwaps = 4;
const noBytes = new Uint8Array(0);
const absent = { commit: 0n, start: 0n };

/** The writes to single entries of one collection: their admission, their conditions, and the loop of `update`. */
export class SingleWrites<Value, Key> {
  readonly #shape: CollectionShape<Value, Key>;
  readonly #deps: CollectionDependencies;
  readonly #uniqueness: DeclaredUniqueness | undefined;
  readonly #lacksWriteId = (): boolean => !this.#deps.leaderTimestamps.hasWriteId;

  constructor(
    shape: CollectionShape<Value, Key>,
    deps: CollectionDependencies,
    uniqueness: DeclaredUniqueness | undefined,
  ) {
    this.#shape = shape;
    this.#deps = deps;
    this.#uniqueness = uniqueness;
  }

  /** Sends a write, on the condition of its options. */
  write(write: EntryWrite, options: (Options & Condition) | undefined): Promise<WrittenEntry> {
    const ifVersion = options?.ifVersion;
    if (ifVersion === undefined) return this.send(write, options);
    const { commit, start } = ifVersion === null ? absent : parseVersion('ifVersion', ifVersion);
    // Spelled out, because a spread with further fields takes several microseconds.
    const { key, op = EntryOp.PutEntry, value = noBytes } = write;
    const whole = { op, value, key, hasCondition: true, ifCommitTs: commit, ifStartTs: start };
    return this.send(whole, options).then((written) => {
      const { isConditionFailed, present } = written.answer;
      if (!isConditionFailed) return written;
      throw new ConditionError(this.#shape.describe(write.key), ifVersion, present && this.#shape.entryOf(present));
    });
  }

  send(write: EntryWrite, options: Options | undefined): Promise<WrittenEntry> {
    const deps = this.#deps;
    const storesValue = write.op !== EntryOp.DeleteEntry && write.op !== EntryOp.TouchEntry;
    return admit(
      deps,
      options,
      weightOf(1, write.value?.length),
      (time) =>
        withinTime(deps, time, () =>
          storesValue && this.#uniqueness?.isEnforced === false
            ? this.#uniqueness.check(time).then(() => writeAnyEntry(deps, write, time))
            : writeAnyEntry(deps, write, time),
        ),
      { line: 'writes', key: () => clusterKeyOf(write.key), needsScheduler: this.#lacksWriteId },
    );
  }

  async checkUniqueness(time: CallTime): Promise<void> {
    await withinTime(this.#deps, time, async () => this.#uniqueness?.check(time));
  }

  /** A value that depends on the present entry is written as `update` writes, unless the key has to be absent. */
  put(key: Uint8Array, value: WrittenValue, options: (Options & Condition) | undefined): Promise<WrittenEntry> {
    const ifVersion = options?.ifVersion;
    if (types.isUint8Array(value) || ifVersion === null)
      return this.write({ op: EntryOp.PutEntry, key, value: valueIfAbsent(value) }, options);
    if (ifVersion !== undefined) parseVersion('ifVersion', ifVersion);
    const change: EntryChange = (present) => {
      if (ifVersion !== undefined) checkCondition(this.#shape, key, ifVersion, present);
      return present === undefined ? value.ifAbsent : value.over(present.value);
    };
    return this.change(key, change, options);
  }

  /** Writes what a function makes of an entry. */
  change(key: Uint8Array, change: EntryChange, options: Options | undefined): Promise<ChangedEntry> {
    return admit(this.#deps, options, 1, (time) => this.#changeInTurn(key, change, options, time.options.sinceMs));
  }

  /** Runs a change after this client's earlier changes of the key. */
  async #changeInTurn(
    key: Uint8Array,
    change: EntryChange,
    options: Options | undefined,
    sinceMs: number | undefined,
  ): Promise<ChangedEntry> {
    const permit = this.#deps.retryQueue.permit();
    const place = this.#deps.updateLines.join(key);
    // The default time counts from the end of the wait, so that any number of this client's updates get through.
    const { signal, timeoutMs } = options ?? {};
    const limits = { signal, timeoutMs: timeoutMs ?? Number.POSITIVE_INFINITY };
    const time = new CallTime(this.#deps, limits, undefined, sinceMs);
    try {
      await time
        .waitFor("this client's earlier updates of the key", () => during('lock', permit.acquire([key])))
        .catch((error: TransactionError) => {
          throw error.code === 'cancelled' ? error : new TransactionError('lockTimeout', error.message);
        });
      const rest = timeoutMs === undefined ? new CallTime(this.#deps, options) : time;
      if (this.#uniqueness?.isEnforced === false) await this.checkUniqueness(rest);
      return await this.#swap(key, change, place, rest);
    } finally {
      place.leave();
      permit.release();
    }
  }

  /** Reads, changes and writes a key on the condition that it is unchanged. After a few failures a transaction takes over, which waits its turn. */
  async #swap(key: Uint8Array, change: EntryChange, place: UpdatePlace, time: CallTime): Promise<ChangedEntry> {
    const deps = this.#deps;
    const read = () => withinTime(deps, time, () => readEntry(deps, key, time));
    const overtaken = () => new TransactionError('conflict', `update: others kept changing ${describedKey(key)}`);
    const inherited = place.inherit();
    let pair = inherited === undefined ? await read() : inherited.pair;
    for (let tries = 0; tries < maxSwaps; tries += 1) {
      currentCall()?.noteRun();
      const value = await change(pair);
      // A write that the deadline cuts off would have an unknown outcome.
      if (time.isTooLateToAsk) throw time.explain(time.late('no time was left when the function of update returned'));
      const write = {
        op: value === undefined ? EntryOp.DeleteEntry : EntryOp.PutEntry,
        value: value ?? noBytes,
        key,
        hasCondition: true,
        ifCommitTs: pair?.commitTs ?? 0n,
        ifStartTs: pair?.startTs ?? 0n,
      };
      const passOn = place.beginWrite();
      const { answer, startTs } = await withinTime(deps, time, () => writeAnyEntry(deps, write, time, { pair }));
      if (!answer.isConditionFailed) {
        // Only the leader knows when a new expiry comes, and whether it has come already.
        const isKnown = !value || (!hasTimeToLive(value) && expiryOf(value) === (pair && expiryOf(pair.value)));
        if (isKnown) passOn({ pair: value && { key, value, commitTs: answer.commitTs, startTs } });
        return { answer, startTs, value };
      }
      time.heldUpBy(overtaken);
      pair = answer.present;
    }
    return changeInTransaction(deps, key, change, time).catch((error: unknown) => {
      throw error instanceof TransactionError && error.code === 'unavailable' ? time.explain(error) : error;
    });
  }
}
