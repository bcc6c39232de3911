import { type CloseOptions, Closing, closeOptionCheck } from '@flotilla/runtime';
import { type BatchWrite, type Collection, outside, type Snapshot, type SnapshotOptions } from '@flotilla/transaction';
import { type AbstractDatabaseOptions, AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { type AdaptedDatabase, checkDatabase, closeWaitsOf } from './adapted-database.ts';
import { LevelIterator, type LevelIteratorOptions, type LevelView } from './level-iterator.ts';
import { type Bounds, boundsOf, type LevelRange, limitOf } from './level-range.ts';

interface ReadOptions {
  readonly snapshot?: LevelSnapshot | null;
}

type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

const manifest = {
  encodings: { view: true },
  has: true,
  implicitSnapshots: true,
  explicitSnapshots: true,
  createIfMissing: false,
  errorIfExists: false,
};

/** How many keys `clear` deletes at a time when it has to list them. */
const keysPerPiece = 1000;

/** A read of any key tells whether the cluster answers. */
const probedKey = Uint8Array.of(0);
const checkCloseOptions = closeOptionCheck('FlotillaLevel.close');

/** The declarations of abstract-level leave out the argument of this constructor. */
const OwnedSnapshot = AbstractSnapshot as new (options: object) => AbstractSnapshot;

/** The snapshots of a database that a program supplies need not be disposable. */
interface SnapshotSource {
  snapshot(options?: SnapshotOptions): Promise<Snapshot<string>>;
}

class LevelSnapshot extends OwnedSnapshot {
  readonly view: Promise<LevelView>;

  constructor(options: object, view: Promise<LevelView>) {
    super(options);
    this.view = view;
  }
}

/**
 * An abstract-level 3 database over a collection. Closing it leaves the Flotilla database open. Its calls are no part of a transaction whose
 * callback makes them.
 */
export class FlotillaLevel<Key = string, Value = string> extends AbstractLevel<Uint8Array, Key, Value> {
  readonly #database: SnapshotSource;
  readonly #collection: Collection<Uint8Array, Uint8Array>;
  /** The snapshots that have no timestamp yet. Level takes a snapshot at the call, so later writes wait for these. */
  readonly #snapshots = new Set<Promise<unknown>>();
  /** The calls that `close` waits for. */
  readonly #calls = new Set<Promise<unknown>>();
  /** The open iterators, for whose reads `close` waits too. */
  #iterators = 0;

  /** @throws {TransactionError} with code `invalidArgument` for what is no database, and for a name that has not 1 to 128 characters. */
  constructor(database: AdaptedDatabase & SnapshotSource, name: string, options?: AbstractDatabaseOptions<Key, Value>) {
    checkDatabase('FlotillaLevel', database);
    const collection = database.collection(name, { keys: 'bytes', values: 'bytes' });
    super(manifest, options);
    this.#database = database;
    this.#collection = collection;
  }

  /** Waits for the calls under way within the limits of a database's `close`. Calls that outlast them go on until the database closes. */
  override close(limits?: CloseOptions): Promise<void> {
    // abstract-level ignores the callback of its earlier versions, and its own suite passes one.
    const options = checkCloseOptions(typeof limits === 'function' ? undefined : limits);
    const closed = super.close();
    const shared = closeWaitsOf.get(this.#database);
    // Level's own promise keeps its order among Level's events.
    if (shared === undefined || this.#calls.size + this.#snapshots.size + this.#iterators === 0) return closed;
    const answers = (signal: AbortSignal): Promise<boolean> =>
      this.#collection.has(probedKey, { signal }).then(
        () => true,
        () => false,
      );
    const what = `the calls of the Level database ${JSON.stringify(this.#collection.name)}`;
    shared.waits.follow(closed, answers);
    return shared.waits.waitOrWarn(closed, Closing.of(shared.runtime, options), what);
  }

  protected async _close(): Promise<void> {
    await Promise.allSettled([...this.#calls, ...this.#snapshots]);
  }

  protected _get(key: Uint8Array, { snapshot }: ReadOptions): Promise<Uint8Array | undefined> {
    return keptIn(
      this.#calls,
      snapshot?.view.then((view) => view.get(key)) ?? outside(() => this.#collection.get(key)),
    );
  }

  protected _getMany(keys: Uint8Array[], { snapshot }: ReadOptions): Promise<(Uint8Array | undefined)[]> {
    return keptIn(
      this.#calls,
      snapshot?.view.then((view) => view.getMany(keys)) ?? outside(() => this.#collection.getMany(keys)),
    );
  }

  protected async _has(key: Uint8Array, options: ReadOptions): Promise<boolean> {
    return (await this._get(key, options)) !== undefined;
  }

  protected async _hasMany(keys: Uint8Array[], options: ReadOptions): Promise<boolean[]> {
    return (await this._getMany(keys, options)).map((value) => value !== undefined);
  }

  protected _put(key: Uint8Array, value: Uint8Array): Promise<void> {
    return this.#write(() => this.#collection.put(key, value));
  }

  protected _del(key: Uint8Array): Promise<void> {
    return this.#write(() => this.#collection.delete(key));
  }

  protected _batch(operations: readonly Operation[]): Promise<void> {
    return this.#write(() => this.#collection.batch(operations.map(writeOf)));
  }

  protected _clear(options: LevelRange & ReadOptions): Promise<void> {
    const bounds = boundsOf(options);
    const limit = limitOf(options.limit);
    return this.#write(async () => {
      const view = await options.snapshot?.view;
      if (view === undefined && limit === undefined) await this.#clearAll(bounds);
      else await this.#deleteAll((view ?? this.#collection).keys({ ...bounds, limit, reverse: options.reverse }));
    });
  }

  protected _iterator(options: LevelIteratorOptions & ReadOptions): LevelIterator<this> {
    this.#iterators += 1;
    return new LevelIterator(this, options, options.snapshot?.view ?? this.#takeView(), () => {
      this.#iterators -= 1;
    });
  }

  protected _snapshot(options: object): AbstractSnapshot {
    return new LevelSnapshot(options, this.#takeView());
  }

  /** Level's open and empty bounds are meant, and a collection would refuse them. */
  async #clearAll({ end, start }: Bounds): Promise<void> {
    if (end?.length === 0) return;
    const range = { ...(start !== undefined && start.length > 0 && { start }), ...(end && { end }) };
    await (Object.keys(range).length === 0 ? this.#collection.clear() : this.#collection.clear(range));
  }

  #takeView(): Promise<LevelView> {
    const view = outside(() => this.#database.snapshot()).then((snapshot) => snapshot.in(this.#collection));
    return keptIn(this.#snapshots, view);
  }

  async #write(write: () => Promise<unknown>): Promise<void> {
    const inTurn = () => (this.#snapshots.size === 0 ? write() : Promise.allSettled(this.#snapshots).then(write));
    await keptIn(this.#calls, outside(inTurn));
  }

  async #deleteAll(keys: AsyncIterable<Uint8Array>): Promise<void> {
    const piece: BatchWrite<Uint8Array, Uint8Array>[] = [];
    for await (const key of keys) {
      if (piece.push({ type: 'delete', key }) === keysPerPiece) await this.#collection.batch(piece.splice(0));
    }
    if (piece.length > 0) await this.#collection.batch(piece);
  }
}

function writeOf(operation: Operation): BatchWrite<Uint8Array, Uint8Array> {
  const { key } = operation;
  return operation.type === 'put' ? { type: 'put', key, value: operation.value } : { type: 'delete', key };
}

/** Keeps a promise in a set until it settles. Its failure then counts as handled: nobody may ever read a snapshot. */
function keptIn<Result>(pending: Set<Promise<unknown>>, promise: Promise<Result>): Promise<Result> {
  const forget = () => pending.delete(promise);
  pending.add(promise);
  promise.then(forget, forget);
  return promise;
}
