import { types } from 'node:util';
import { type BackupSize, namingCaller, observeAs, observeMethods, type RawClient } from '@flotilla/client';
import type {
  ConfigCenter,
  CallOptions as CoordinationCall,
  Coordinator,
  DistributedLock,
  Election,
  ServiceRegistry,
} from '@flotilla/coordination';
import {
  type AnyMachineDefinition,
  type MachineCaller,
  MachineHandle,
  type Machine as MachineOf,
} from '@flotilla/coordination/program-machine';
import { prefixEnd } from '@flotilla/region';
import {
  type CloseOptions,
  type CloseWaits,
  type Closing,
  closeOptionCheck,
  type KnownOptions,
  type Milliseconds,
  rangeFlawOf,
  SingleClose,
  utf8BytesOf,
  utf8TextOf,
} from '@flotilla/runtime';
import {
  type BeginOptions,
  type ChangeCalls,
  type ChangesOptions,
  type CollectionCallOptions,
  type CollectionFactory,
  type CollectionOptions,
  type DataOf,
  homeOf,
  type JoinCalls,
  type MigrateOptions,
  type MigrationResult,
  type MigrationSteps,
  type QueueCalls,
  type QueueFactory,
  refusalInClosure,
  refuseInClosures,
  type SnapshotOptions,
  type TransactionBody,
  type TransactionClient,
  type TransactionEncoding,
  type TransactionOptions,
} from '@flotilla/transaction';
import { closeWaitsOf } from './adapted-database.ts';
import { type BackupOptions, backUp } from './backup.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { byteCalls, changesCall, DatabaseObserver, databaseCalls } from './database-observer.ts';
import { NotTextError } from './not-text-error.ts';
import type { ObserveOptions } from './observe-options.ts';
import { type ReadyOptions, untilReady } from './ready.ts';
import type * as received from './received-types.ts';

/** A key or a value: a text, which is stored as UTF-8, or any bytes. */
export type TextOrBytes = string | Uint8Array;

/** Options accepted by every call. */
export interface CallOptions {
  /** Gives the call up. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the call. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** How `deletePrefix` runs. */
export interface DeletePrefixOptions extends CallOptions {
  /** Hears how many keys have been deleted so far. */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

/** One key with its value. */
export interface Pair<Content> {
  readonly key: Content;
  readonly value: Content;
}

/** Which pairs a scan gives; all of them unless something is said. */
export interface ScanRange<Content> {
  /** Selects the keys that begin with this prefix. `undefined` is refused. */
  readonly prefix?: Content;
  /** The first key, included. */
  readonly start?: Content | undefined;
  /** Where the range ends, excluded. */
  readonly end?: Content | undefined;
  /** The most pairs. */
  readonly limit?: number | undefined;
  /** Reads the same range in descending order: `start` stays the low bound, and `limit` counts from `end`. */
  readonly reverse?: boolean | undefined;
}

const scanBounds: KnownOptions<ScanRange<TextOrBytes>> = {
  prefix: true,
  start: true,
  end: true,
  limit: true,
  reverse: true,
};
const checkCloseOptions = closeOptionCheck('close');

/** The shares of a close's time. The workers come first and leave 1.4 s, and the node or the holder of a shared directory gets the rest. */
const releasing = { reserveMs: 900, leastMs: 500 };
const cleaningUp = { reserveMs: 700, leastMs: 200 };

/** Keys and values as they are stored, whatever the keys are given as. */
export interface ByteView extends Pick<TransactionClient<Uint8Array>, 'transaction' | 'begin' | 'snapshot'> {
  /** The value of a key; `undefined` when there is none. */
  get(key: TextOrBytes, options?: CallOptions): Promise<Uint8Array | undefined>;
  /** Pairs in the order of their keys' bytes. */
  scan(range?: ScanRange<TextOrBytes>, options?: CallOptions): AsyncIterable<Pair<Uint8Array>>;
}

/** The components behind a `Database`. */
export interface DatabaseParts {
  readonly client: RawClient;
  /** Creates the coordinator over the same data. Called on first use. */
  readonly coordinate: () => Coordinator;
  /** Makes a client of transactions over the same cluster; called when one with this encoding is first asked for. */
  readonly transact: <Encoding extends TransactionEncoding>(
    encoding: Encoding,
  ) => TransactionClient<DataOf<Encoding>> & QueueCalls & ChangeCalls;
  /** Creates the client of programs' machines. Called on first use. */
  readonly callMachines: () => MachineCaller;
  readonly cluster: ClusterAccess;
  /** The metrics of the store in Prometheus's text format, where no node serves them. */
  readonly storeMetrics?: ((signal: AbortSignal) => Promise<string>) | undefined;
  /** What the closes of all parts share. */
  readonly closeWaits?: CloseWaits | undefined;
  /** The default timeout of calls. */
  readonly timeoutMs?: number | undefined;
  /** What the database tells of its calls. */
  readonly observe?: ObserveOptions | undefined;
  /** The address by which the program has reached a cluster. */
  readonly address?: string | undefined;
  /** Closes the resources that the client and the coordinator use, in what is left of the time of the database's close. */
  readonly close: (closing: Closing) => Promise<void>;
}

/**
 * Keys and values, and from them locks, elections, configuration and services: in this process, made by `open`, or in a cluster, made by
 * `connect`. Where a key is given as text its value is given as text, and where it is given as bytes as bytes. A database from `connect` keeps
 * its process alive until it is closed.
 *
 * Bytes are copied when a call is made, so that the caller may reuse its buffers at once; the bytes that a call returns are the caller's.
 *
 * Calls reject with a `ClientError` of `flotilla/client`, whose `code` tells whether a write may have taken effect; those of locks,
 * configuration and services with a `CoordinationError` of `flotilla/coordination`, those of transactions with a `TransactionError` of
 * `flotilla/transaction`.
 */
export class Database implements AsyncDisposable {
  /** The same data as bytes. */
  readonly bytes: ByteView;
  /**
   * A named set of keys with versions, conditions, expiry and watches, which transactions reach by `tx.in`. This makes no call.
   *
   * @throws {TransactionError} with code `invalidArgument` for a name that has not 1 to 128 characters, or an unknown option.
   */
  readonly collection = ((name: string, options?: CollectionOptions) => {
    return this.#observer.collection(this.#transact().collection(name, options as undefined));
  }) as CollectionFactory;
  /**
   * A named queue of jobs, which transactions reach by `tx.in`. This makes no call.
   *
   * @throws {TransactionError} with code `invalidArgument` for a name that has not 1 to 122 characters, or an unknown option.
   */
  readonly queue = ((name: string, options?: undefined) =>
    this.#observer.queue(this.#transact().queue(name, options))) as QueueFactory;
  /**
   * The commits that change some ranges of collections, in order and each exactly once. Each item has a cursor, from which `after` resumes in
   * any process. While the ranges are quiet, items without changes bring newer cursors. A wrong argument or cursor fails the first step with a
   * `TransactionError` of code `invalidArgument`.
   */
  readonly changes = ((ranges: never, options?: ChangesOptions) =>
    observeAs(this, 'changes', changesCall, [], () =>
      this.#transact().changes(ranges, options),
    )) as ChangeCalls['changes'];
  readonly #parts: DatabaseParts;
  readonly #home: ReturnType<typeof homeOf>;
  readonly #observer: DatabaseObserver;
  readonly #closing = new AbortController();
  readonly #singleClose: SingleClose;
  #coordinator: Coordinator | undefined;
  #machineCaller: MachineCaller | undefined;
  #textTransactions: (TransactionClient<string> & QueueCalls & ChangeCalls) | undefined;
  #byteTransactions: TransactionClient<Uint8Array> | undefined;

  static {
    // Raw keys take no part in transactions, and `tx.put` writes another set of keys.
    refuseInClosures(Database.prototype, (db) => db.#home, {
      put: undefined,
      delete: undefined,
      deletePrefix: undefined,
    });
    observeMethods(Database.prototype, databaseCalls);
  }

  /** For `open` and `connect`. */
  constructor(parts: DatabaseParts) {
    const observer = new DatabaseObserver(parts.cluster.runtime.clock, parts.observe, parts.address);
    this.#parts = parts;
    this.#home = homeOf(parts.cluster);
    this.#observer = observer;
    this.#singleClose = new SingleClose(parts.cluster.runtime);
    if (parts.closeWaits) closeWaitsOf.set(this, { runtime: parts.cluster.runtime, waits: parts.closeWaits });
    this.bytes = {
      get: (key, options) => parts.client.get(bytesOf(key), options),
      scan: (range, options) => parts.client.scan(byteRangeOf(range), options),
      transaction: (body, options) => this.#transactBytes().transaction(observer.closure(body), options),
      begin: (options) => this.#transactBytes().begin(options).then(observer.own),
      snapshot: (options) => this.#transactBytes().snapshot(options).then(observer.own),
    };
    observeMethods(this.bytes, byteCalls);
    observer.own(this.bytes);
    observer.own(this);
  }

  /** The value of a key; `undefined` when there is none. @throws {NotTextError} for a text key whose value is none. */
  get(key: string, options?: CallOptions): Promise<string | undefined>;
  get(key: Uint8Array, options?: CallOptions): Promise<Uint8Array | undefined>;
  async get(key: TextOrBytes, options?: CallOptions): Promise<TextOrBytes | undefined> {
    const value = await this.#parts.client.get(bytesOf(key), options);
    return value === undefined || typeof key !== 'string' ? value : textOf(value, key);
  }

  /** Writes a value; it is replicated and synced when this resolves. */
  async put(key: TextOrBytes, value: TextOrBytes, options?: CallOptions): Promise<void> {
    await this.#parts.client.put(bytesOf(key), bytesOf(value), options);
  }

  /** Removes a key; one that is not there is no failure. */
  async delete(key: TextOrBytes, options?: CallOptions): Promise<void> {
    await this.#parts.client.delete(bytesOf(key), options);
  }

  /**
   * Removes the keys that begin with a prefix, batch by batch, and resolves with their number. Keys of transactions are not touched.
   * After a failure a part of the keys is left, which another call removes. `timeoutMs` is for each request.
   *
   * @throws {TypeError} for an empty prefix, which would match every key.
   */
  async deletePrefix(prefix: TextOrBytes, options?: DeletePrefixOptions): Promise<number> {
    const start = bytesOf(prefix);
    if (start.length === 0) throw new TypeError('the prefix is empty, and would match every key');
    const end = prefixEnd(start);
    return this.#parts.client.deleteRange(end.length === 0 ? { start } : { start, end }, options);
  }

  /** Pairs as texts, in the order of their keys' bytes. @throws {NotTextError} at a pair that is none. */
  scan(range: ScanRange<TextOrBytes> = {}, options?: CallOptions): AsyncGenerator<Pair<string>> {
    // The bounds count as they are now, and what is wrong with them is thrown when the first pair is asked for.
    try {
      return textPairs(this.#parts.client.scanPages(byteRangeOf(range), options));
    } catch (error) {
      return textPairs({ [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) });
    }
  }

  /**
   * Runs `body`, and commits what it writes: all of it or nothing. After a write conflict, `body` runs again on the newer data.
   * Transactions have keys of their own, apart from those of `put` and `get`; keys and values come back as text, and from `bytes.transaction` as bytes.
   */
  transaction<Result>(
    body: (tx: Database.Transaction) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result> {
    // Declared indexes change only the types that `in` gives, here and in the two calls below.
    const closure = body as (tx: TransactionBody<string> & JoinCalls) => Promise<Result>;
    return this.#transact().transaction(this.#observer.closure(closure), options);
  }

  /** Begins a transaction that is committed by hand; with `await using` it is rolled back unless it was. */
  begin(options?: BeginOptions): Promise<Database.ManualTransaction> {
    return this.#transact().begin(options).then(this.#observer.own) as Promise<Database.ManualTransaction>;
  }

  /** A read-only view of the transactional keys and the collections, now or at an earlier time. A view need not be closed; `await using` ends it early. */
  snapshot(options?: SnapshotOptions): Promise<Database.Snapshot> {
    return this.#transact().snapshot(options).then(this.#observer.own) as Promise<Database.Snapshot>;
  }

  /** The names of the collections that hold keys, in ascending order. */
  collections(options?: CollectionCallOptions): Promise<string[]> {
    return this.#transact().collections(options);
  }

  /** The names of the queues that have ever had a job, in ascending order. */
  queues(options?: CollectionCallOptions): Promise<string[]> {
    return this.#transact().queues(options);
  }

  /**
   * Runs the steps that the data have not been through, each once and in order, however many processes call this at once. The others
   * wait. A step that fails or is killed runs again in the next call.
   *
   * @throws {TransactionError} with code `outdated` if the data have a later step than all of these that is not `compatible`; or what a step has thrown.
   */
  migrate(steps: MigrationSteps, options?: MigrateOptions): Promise<MigrationResult> {
    return this.#transact().migrate(steps, options);
  }

  /**
   * One instance of a machine, which its first command makes. A name in the place of the definition does the same without types. This makes no call.
   *
   * @throws {ClientError} with code `invalidArgument` for an id that is no string of 1 to 512 bytes.
   */
  machine<Definition extends AnyMachineDefinition>(definition: Definition, id: string): Database.Machine<Definition>;
  machine(name: string, id: string): Database.Machine;
  machine(machine: AnyMachineDefinition | string, id: string): unknown {
    this.#machineCaller ??= this.#closedIfLate(this.#parts.callMachines());
    return new MachineHandle(this.#machineCaller, machine, id, (call) => {
      const refusal = refusalInClosure(this.#home, call);
      if (refusal !== undefined) throw refusal;
    });
  }

  /** Locks that exclude each other across processes. */
  get locks(): DistributedLock {
    return this.coordinator.lock();
  }

  /** Configuration with versions, history and watches. */
  get config(): ConfigCenter {
    return this.coordinator.configCenter();
  }

  /** Services and their instances, with watches. */
  get services(): ServiceRegistry {
    return this.coordinator.serviceRegistry();
  }

  /** An election of one leader by name. */
  election(...args: [name: string]): Election {
    return this.coordinator.election(...args);
  }

  /** Everything that `flotilla/coordination` offers, over this database. */
  get coordinator(): Coordinator {
    this.#coordinator ??= this.#closedIfLate(this.#parts.coordinate());
    return this.#coordinator;
  }

  /** Resolves when the cluster has answered. */
  ping(options?: CoordinationCall): Promise<void> {
    return this.coordinator.ping(options);
  }

  /**
   * Resolves when every region has a leader and `replicas` voters. With three, any one process may then be killed, and with five any two.
   * A cluster that three or more nodes found together is not ready before it is replicated, whatever `replicas` says.
   */
  ready(options: ReadyOptions = {}): Promise<void> {
    const { client, cluster } = this.#parts;
    return untilReady({ client, cluster, closed: this.#closing.signal }, options);
  }

  /**
   * Writes everything that the database holds at one moment to a file, which `flotilla restore` loads. Calls go on meanwhile. The file
   * appears under its name once it is whole.
   */
  backup(file: string, options: BackupOptions = {}): Promise<BackupSize> {
    const { client, cluster } = this.#parts;
    return backUp({ client, cluster, closed: this.#closing.signal }, file, options);
  }

  /**
   * Metrics in Prometheus's text format, for the program's own `/metrics`: the counts, errors, durations and waits of its calls, those of the queues and,
   * unless a node serves the database, those of the store. All processes of a shared directory get the same ones of queues and store.
   */
  async metrics(options: CallOptions = {}): Promise<string> {
    const { readMetrics } = await import('./metrics.ts');
    const { cluster, storeMetrics, timeoutMs } = this.#parts;
    const closed = this.#closing.signal;
    const reading = readMetrics(
      {
        queues: this.#transact(),
        calls: this.#observer.tallies,
        admissions: cluster.routes?.admissions,
        runtime: cluster.runtime,
        storeMetrics,
        timeoutMs,
        closed,
      },
      options,
    );
    return namingCaller(reading);
  }

  /**
   * Closes workers, releases locks, takes registrations out and lets go of the data. Running jobs get all but the last two seconds of the
   * time, which is five seconds by default. At a limit the database is closed all the same, no acknowledged write is lost, and the warning
   * `FLOTILLA_CLOSE_INCOMPLETE` names what was given up. A later call waits for the first, and its limits can shorten that one.
   *
   * @throws {FlotillaError} with a code of backups, such as `archiveUnavailable`, if the database's archive lacks writes. All is closed then.
   */
  async close(given?: CloseOptions): Promise<void> {
    const options = checkCloseOptions(given);
    await this.#singleClose.run(options, (closing) => this.#close(closing));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #transact(): TransactionClient<string> & QueueCalls & ChangeCalls {
    this.#textTransactions ??= this.#closedIfLate(this.#parts.transact('text'));
    return this.#textTransactions;
  }

  #transactBytes(): TransactionClient<Uint8Array> {
    this.#byteTransactions ??= this.#closedIfLate(this.#parts.transact('bytes'));
    return this.#byteTransactions;
  }

  /** A part that is first used after `close` refuses its calls as any closed one does. */
  #closedIfLate<Part extends { close(): Promise<void> }>(part: Part): Part {
    if (this.#closing.signal.aborted) part.close().catch(() => {});
    return part;
  }

  async #close(closing: Closing): Promise<void> {
    const closeClients = (): Promise<void> => this.#closeClients(closing);
    try {
      await (this.#parts.closeWaits?.gather(closeClients) ?? closeClients());
    } finally {
      await this.#parts.close(closing);
    }
  }

  async #closeClients(closing: Closing): Promise<void> {
    // The running jobs may still use every part of the database.
    const queues = this.#textTransactions?.closeQueues(closing);
    if (queues !== undefined) await queues;
    this.#closing.abort();
    try {
      await this.#coordinator?.close(closing.step(releasing));
    } finally {
      const cleanUp = closing.step(cleaningUp);
      await Promise.all([this.#textTransactions?.close(cleanUp), this.#byteTransactions?.close(cleanUp)]);
      await this.#machineCaller?.close();
      await this.#parts.client.close();
    }
  }
}

/** The types of what a database gives. Programs name them, and do not implement them: each release adds its new calls to them. */
export declare namespace Database {
  /** What `db.collection` gives. With the type of its option `indexes`, `by` knows these. */
  type Collection<Value = unknown, Key = string, Input = Value, Declared = Indexes> = received.Collection<
    Value,
    Key,
    Input,
    Declared
  >;
  /** What `collection.by` gives. With the type of a declaration, such as `typeof indexes.email`, it knows the fields. */
  type Index<Value = unknown, Key = string, Declaration = undefined> = received.Index<Value, Key, Declaration>;
  /** The option `indexes` of a collection, for `as const satisfies Database.Indexes<Value>`. */
  type Indexes<Value = unknown> = received.Indexes<Value>;
  /** What `db.queue` gives. */
  type Queue<Value = unknown, Input = Value> = received.Queue<Value, Input>;
  /** What `db.machine` returns. With the type of a definition, such as `typeof book`, it knows the commands and queries. */
  type Machine<Definition = unknown> = MachineOf<Definition>;
  /** What `queue.work` gives. */
  type Worker = received.Worker;
  /** What the function of `db.transaction` gets. A transaction from `db.begin` is one too. */
  type Transaction<Data = string> = received.Transaction<Data>;
  /** What `db.begin` gives: a transaction with `commit` and `rollback`. */
  type ManualTransaction<Data = string> = received.ManualTransaction<Data>;
  /** What `db.snapshot` gives. */
  type Snapshot<Data = string> = received.Snapshot<Data>;
  /** What `tx.in` gives for a collection. */
  type TransactionCollection<
    Value = unknown,
    Key = string,
    Input = Value,
    Declared = Indexes,
  > = received.TransactionCollection<Value, Key, Input, Declared>;
  /** What `tx.in` gives for a queue. */
  type TransactionQueue<Input = unknown> = received.TransactionQueue<Input>;
  /** What `snapshot.in` gives. */
  type CollectionView<Value = unknown, Key = string, Declared = Indexes> = received.CollectionView<
    Value,
    Key,
    Declared
  >;
}

function byteRangeOf(range: ScanRange<TextOrBytes> = {}): Omit<ScanRange<Uint8Array>, 'prefix'> {
  const flaw = rangeFlawOf(range, scanBounds);
  if (flaw !== undefined) throw new TypeError(`scan: ${flaw}`);
  const { prefix, limit, reverse } = range;
  if (prefix !== undefined && (range.start !== undefined || range.end !== undefined)) {
    throw new TypeError('prefix cannot be combined with start or end');
  }
  const start = bytesOf(prefix ?? range.start ?? '');
  const end = prefix === undefined ? bytesOf(range.end ?? '') : prefixEnd(start);
  return { start, end, limit, reverse };
}

/** @throws {TypeError} for what is neither text nor bytes, and for text that is not well formed. */
function bytesOf(content: TextOrBytes): Uint8Array {
  if (types.isUint8Array(content)) return content;
  if (typeof content !== 'string') throw new TypeError(`expected a string or bytes, got ${typeof content}`);
  const bytes = utf8BytesOf(content);
  if (bytes === undefined) throw new TypeError('the text holds half of a surrogate pair');
  return bytes;
}

async function* textPairs(pages: AsyncIterable<Pair<Uint8Array>[]>): AsyncGenerator<Pair<string>> {
  for await (const pairs of pages) {
    for (const { key, value } of pairs) {
      const text = textOf(key);
      yield { key: text, value: textOf(value, text) };
    }
  }
}

/** The text of a key, or of the value of the key `ofKey`. */
function textOf(bytes: Uint8Array, ofKey?: string): string {
  const text = utf8TextOf(bytes);
  if (text !== undefined) return text;
  throw new NotTextError(ofKey === undefined ? 'a key' : `the value of ${JSON.stringify(ofKey)}`);
}
