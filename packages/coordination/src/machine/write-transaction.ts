import { mvccpb } from '@flotilla/protocol';
import type { MachineBatch } from '@flotilla/raftstore';
import { unpooled } from '@flotilla/runtime';
import { type KeyHistory, keyOf, type TextRange, textOf, type Version } from './key-index.ts';
import type { MvccStore } from './mvcc-store.ts';
import type { FoundKey } from './range-selection.ts';
import { revisionKey } from './record-key.ts';
import { sortInSteps } from './sort-in-steps.ts';
import { type StepMeter, type Steps, weights } from './steps.ts';
import type { WatchHub } from './watch-hub.ts';

type Change = Pick<Version, 'createRevision' | 'version' | 'lease'> & { readonly record: Uint8Array };

/** The parts of the machine that a write uses. */
export interface WriteTarget {
  readonly store: MvccStore;
  readonly batch: MachineBatch;
  readonly watches: Pick<WatchHub, 'concernedBy'>;
  readonly meter: StepMeter;
}

/**
 * The changes of one revision. They show in the index as they are made, so whatever may refuse a command comes before the
 * first of them; nothing is taken back. Readers between two steps stay at the revision before.
 */
export class WriteTransaction {
  readonly meter: StepMeter;
  readonly #store: MvccStore;
  readonly #batch: MachineBatch;
  readonly #watches: WriteTarget['watches'];
  readonly #writeRevision: number;

  constructor({ store, batch, watches, meter }: WriteTarget) {
    this.meter = meter;
    this.#store = store;
    this.#batch = batch;
    this.#watches = watches;
    this.#writeRevision = store.revision + 1;
  }

  /** The store's revision as of now: the transaction's own once it has changed anything. */
  get revision(): number {
    return this.#store.indexedRevision;
  }

  /** Writes a key and returns the change before, unless the key was not there. */
  put(key: Uint8Array, value: Uint8Array, lease: bigint): Version | undefined {
    const history = this.#store.index.getOrMake(textOf(key));
    const previous = history.isEmpty ? undefined : history.live;
    const createRevision = previous?.createRevision ?? this.#writeRevision;
    const version = (previous?.version ?? 0) + 1;
    const record = mvccpb.KeyValue.encode({
      key,
      createRevision: BigInt(createRevision),
      modRevision: BigInt(this.#writeRevision),
      version: BigInt(version),
      value,
      lease,
    });
    this.#add(history, { createRevision, version, lease, record });
    return previous;
  }

  /** Deletes the keys of the range and returns them as they were. */
  *deleteRange(range: TextRange): Steps<FoundKey[]> {
    const found: FoundKey[] = [];
    yield* this.#store.index.walk(range, (history) => {
      const version = history.live;
      if (version !== undefined) found.push({ history, version });
    });
    for (const { history } of found) {
      this.#delete(history);
      if (this.meter.spend(weights.deletion + history.key.length)) yield;
    }
    return found;
  }

  /** Ends a lease: deletes its keys, in byte order, and commits. The lease goes in the same step as its keys do for readers. */
  *revoke(id: bigint): Steps<void> {
    for (const key of yield* sortInSteps(this.#store.keysOfLease(id), (left, right) => (left < right ? -1 : 1))) {
      this.#delete(this.#store.index.getOrMake(key));
      if (this.meter.spend(weights.deletion + key.length)) yield;
    }
    yield* this.commit();
    this.#store.removeLease(id, this.#batch);
  }

  /** Ends the transaction. In the last step the store gets its revision and the watches hear of it, unless nothing has changed. */
  *commit(): Steps<void> {
    const events = this.#store.uncommitted;
    if (events.length === 0) return;
    const groups = yield* this.#watches.concernedBy(events, this.meter);
    this.#store.commit();
    for (const group of groups) group.wake(this.#writeRevision);
  }

  #delete(history: KeyHistory): void {
    const record = mvccpb.KeyValue.encode(
      mvccpb.KeyValue.create({ key: keyOf(history.key), modRevision: BigInt(this.#writeRevision) }),
    );
    this.#add(history, { createRevision: 0, version: 0, lease: 0n, record });
  }

  #add(history: KeyHistory, change: Change): void {
    const version: Version = {
      revision: this.#writeRevision,
      sub: this.#store.uncommitted.length,
      createRevision: change.createRevision,
      version: change.version,
      lease: change.lease,
      bytes: change.record.length,
      record: unpooled(change.record),
    };
    const previous = history.isEmpty ? undefined : history.last;
    if (previous !== undefined) this.#store.leases.detach(previous.lease, history.key);
    this.#store.leases.attach(version.lease, history.key);
    this.#store.index.addVersion(history, version);
    this.#store.purgeQueue.add(history, version, previous);
    this.#batch.put(revisionKey(version), change.record);
    this.#store.uncommitted.push({ key: history.key, version, previous });
  }
}
