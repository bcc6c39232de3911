// Snapshots and transactions with `in`. Those of `@flotilla/txn-client` know only stored keys.

import { observed, observeMethods, subjectOf } from '@flotilla/client';
import { optionsFlawOf, type Runtime } from '@flotilla/runtime';
import type { FenceHolder, SnapshotReader, SnapshotUse } from '@flotilla/txn-client';
import { CallTime, ClientTransaction, type ReadView, ViewReader } from '@flotilla/txn-client';
import { invalid } from './call-options.ts';
import type { CollectionBase } from './collection-calls.ts';
import { CollectionView, TransactionCollection } from './collection-view.ts';
import { type Home, shapeOf, uniquenessOf } from './entries/collection-home.ts';
import type { Entry } from './entries/entry.ts';
import { outsideClosures } from './entries/running-closures.ts';
import { writeFencesOf } from './entries/write-fence.ts';
import type { DeclaredView, Declaring } from './indexes/declared-indexes.ts';
import { keyCalls, keyReads } from './observed-calls.ts';
import { PendingUpdates } from './pending-updates.ts';

/**
 * A collection with declared indexes, as `in` takes it. It has all names of `CollectionBase`, so that a program's own `in` for collections fits.
 * With all their types, the values of `tx.in(db.collection(name))` would get the type `undefined`.
 */
// biome-ignore lint/suspicious/noExplicitAny: nothing may be inferred from these members
interface DeclaringSource<Value, Key, Input, Indexes> extends Declaring<Indexes>, Record<keyof CollectionBase, any> {
  getEntry(key: never): Promise<Entry<Value, Key> | undefined>;
  add(value: Input): unknown;
}

/** What a database adds to the type of a snapshot. It stands first in an intersection, because a call takes the first overload that fits. */
export interface DeclaredReads {
  /** Reads a collection in this snapshot, with its declared indexes. */
  in<Value, Key, Input, Indexes>(
    collection: DeclaringSource<Value, Key, Input, Indexes>,
  ): DeclaredView<CollectionView<Value, Key>, Value, Key, Indexes>;
}

/** What a database adds to the type of a transaction, in the way of `DeclaredReads`. */
export interface DeclaredCalls {
  /** Reads and writes a collection in this transaction, with its declared indexes. */
  in<Value, Key, Input, Indexes>(
    collection: DeclaringSource<Value, Key, Input, Indexes>,
  ): DeclaredView<TransactionCollection<Value, Key, Input>, Value, Key, Indexes>;
}

/** A snapshot of the transactional keys and of all collections. */
export interface Snapshot<Data> extends ReadView<Data> {
  /** Reads a collection in this snapshot. */
  in<Value, Key, Input = Value>(collection: CollectionBase<Value, Key, Input>): CollectionView<Value, Key>;
}

/** What a transaction does with collections and locks. */
export interface CollectionCalls {
  /** Reads and writes a collection in this transaction. */
  in<Value, Key, Input = Value>(
    collection: CollectionBase<Value, Key, Input>,
  ): TransactionCollection<Value, Key, Input>;
  /** Makes the commit fail with the code `fenced` once a later holder of the lock, or a later leader, has committed a fenced transaction. */
  fence(holder: FenceHolder): void;
}

/** The method by which something that is built on collections, such as a queue, answers `tx.in`. */
export const joinTransaction: unique symbol = Symbol('joinTransaction');

/** What `tx.in` takes besides a collection. `Calls` are what `tx.in` then gives. */
export interface Joinable<Calls> {
  [joinTransaction](tx: DatabaseTransaction<unknown>): Calls;
}

/** The snapshot that a client gives out. */
export class DatabaseSnapshot<Data> extends ViewReader<Data> implements Snapshot<Data>, AsyncDisposable {
  readonly #home: Home;
  readonly #reader: SnapshotReader;
  readonly #use: SnapshotUse | undefined;

  static {
    observeMethods(DatabaseSnapshot.prototype, keyReads);
  }

  constructor(home: Home, ...view: ConstructorParameters<typeof ViewReader<Data>>) {
    super(...view);
    this.#home = home;
    this.#reader = view[0];
    this.#use = view[2].use;
  }

  in<Value, Key, Input>(collection: CollectionBase<Value, Key, Input>): CollectionView<Value, Key> {
    return observed(new CollectionView(shapeOf<Value, Key>(collection, this.#home), () => this), subjectOf(collection));
  }

  /** Ends the snapshot: later reads are refused, and its versions may be collected. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#reader.isEnded = true;
    this.#use?.end();
  }
}

/** The transaction that a client gives out. */
export class DatabaseTransaction<Data> extends ClientTransaction<Data> implements CollectionCalls {
  readonly #home: Home;
  readonly #time: () => CallTime;
  readonly #runtime: Runtime;
  #updates: PendingUpdates | undefined;
  readonly #pendingUpdates = (): PendingUpdates => (this.#updates ??= new PendingUpdates(this.#time));
  /** Programs call `in` for each read and write. */
  readonly #views = new Map<object, unknown>();
  #numbers = 0;

  static {
    observeMethods(DatabaseTransaction.prototype, keyCalls);
  }

  constructor(home: Home, ...[begin, options, codec, deps]: ConstructorParameters<typeof ClientTransaction<Data>>) {
    super(begin, options, codec, deps);
    this.#home = home;
    this.#time = () => new CallTime(deps, options);
    this.#runtime = deps.runtime;
    for (const fence of writeFencesOf(deps)) this.addFence(fence);
  }

  in<Calls>(target: Joinable<Calls>): Calls;
  in<Value, Key, Input>(collection: CollectionBase<Value, Key, Input>): TransactionCollection<Value, Key, Input>;
  in<Value, Key, Input>(target: CollectionBase<Value, Key, Input> | Joinable<unknown>): unknown {
    const known = this.#views.get(target);
    if (known !== undefined) return known;
    const joinable = target as Partial<Joinable<unknown>> | undefined;
    if (joinable?.[joinTransaction] !== undefined) return joinable[joinTransaction](this);
    const collection = target as CollectionBase<Value, Key, Input>;
    const uniqueness = uniquenessOf(collection);
    const check = uniqueness && (() => uniqueness.check(this.#time()));
    const view = new TransactionCollection(
      shapeOf<Value, Key>(collection, this.#home),
      this.entries(),
      this.#pendingUpdates,
      this.#runtime,
      check && (() => uniqueness?.isEnforced || this.beforeCommit(check)),
    );
    this.#views.set(target, observed(view, subjectOf(collection)));
    return view;
  }

  outside<Result>(work: () => Result): Result {
    return outsideClosures(work, this.#home);
  }

  /** Counts from 0. With the start timestamp, the number names something that this transaction makes. */
  nextNumber(): number {
    return this.#numbers++;
  }

  protected override get isWriting(): boolean {
    return this.#updates?.isEmpty === false;
  }

  /** An update or increment that nobody has awaited belongs to the commit, as a put does. */
  override commit(): Promise<void>;
  override commit(options?: unknown): Promise<void> {
    const flaw = optionsFlawOf(options, {});
    if (flaw !== undefined) return Promise.reject(invalid(`commit: ${flaw}`));
    if (this.#updates === undefined || this.#updates.isEmpty) return super.commit();
    return this.#updates.finish().then(
      () => super.commit(),
      (error: unknown) => this.rollback().then(() => Promise.reject(error)),
    );
  }
}
