import type { LocalStore } from '@flotilla/client';
import { type CloseOptions, Deadline, poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { currentVersion } from '@flotilla/scheduler-client';
import type { LocalNode } from '@flotilla/server/local-node';
import { createTransactionClient, type TransactionClient } from '@flotilla/transaction';
import type { TransactionStore } from '@flotilla/transaction/store';
import { awaitFirstLeaders } from './first-leaders.ts';
import type { LocalArchive } from './local-archive.ts';
import { startLocalGarbageCollection } from './local-garbage-collection.ts';

interface UpkeepParts {
  readonly node: LocalNode;
  readonly transactions: TransactionStore;
  readonly localStore: LocalStore;
  readonly runtime: Runtime;
  readonly archive: () => LocalArchive | undefined;
}

/** Nobody waits any longer for a collection that has passed so many stretches of keys in a row without a write. */
const idleStretches = 4;
/** The wait for an archive to read a log before that is compacted. An archive that comes too late copies the raw keys instead. */
const logReadingMs = 400;

const keyOf = (text: string | undefined) => (text ? Buffer.from(text, 'base64') : undefined);
const textOf = (key: Uint8Array | undefined) => key && Buffer.from(key).toString('base64');

/** Collects the old versions of a database in this process, and does all its periodic duties when `ShortRuns` says so. */
export class LocalUpkeep {
  readonly #parts: UpkeepParts;
  /** A client of its own, since those of the program close first, and other processes may be the only ones that write. */
  #client: TransactionClient<unknown> | undefined;
  #stopCollecting: (() => void) | undefined;
  #isCollecting = false;
  #idleStretches = 0;
  #isClosed = false;

  constructor(parts: UpkeepParts) {
    this.#parts = parts;
  }

  /** Collects old versions from now on. */
  startCollecting(): void {
    if (this.#stopCollecting !== undefined || this.#isClosed) return;
    const { node, runtime } = this.#parts;
    this.#isCollecting = true;
    const collector = { collect: this.#collect.bind(this) };
    this.#stopCollecting = startLocalGarbageCollection(collector, node.schedulerClient, runtime, {
      isUnfinished: this.#notes?.get('collectsFrom') !== undefined,
      onCaughtUp: () => {
        this.#isCollecting = false;
      },
    });
  }

  async afterOpen(signal?: AbortSignal): Promise<void> {
    await this.#parts.node.shortRuns?.afterOpen(this.#duties(true), signal);
  }

  async beforeClose(options?: CloseOptions): Promise<void> {
    await this.#parts.node.shortRuns?.beforeClose(this.#duties(false), options);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopCollecting?.();
    await this.#client?.close({ timeoutMs: 0 });
  }

  get #notes() {
    return this.#parts.node.shortRuns?.notes;
  }

  /** The store comes last, since the others leave it work. */
  #duties(isOpening: boolean): ((signal: AbortSignal) => Promise<void>)[] {
    return [
      (signal) => this.#sweep(signal),
      (signal) => this.#awaitCollection(signal),
      (signal) => this.#rebuildIndexes(signal),
      (signal) => this.#tendArchive(isOpening, signal),
      async (signal) => this.#parts.node.store.catchUp?.(signal, () => this.#archiveLogs(signal)),
    ];
  }

  async #sweep(signal: AbortSignal): Promise<void> {
    const { node, runtime, transactions } = this.#parts;
    await awaitFirstLeaders(node.store, runtime.timers);
    for await (const last of transactions.entries.sweepNow(
      node.store.status(),
      keyOf(this.#notes?.get('sweepsAfter')),
    )) {
      this.#notes?.set('sweepsAfter', textOf(last));
      if (signal.aborted) return;
    }
  }

  /** The note spares later runs the look at all collections. */
  async #rebuildIndexes(signal: AbortSignal): Promise<void> {
    if (this.#notes?.get('rebuiltIndexesFor') === currentVersion) return;
    if (await this.#ownClient().finishRebuilds(signal)) this.#notes?.set('rebuiltIndexesFor', currentVersion);
  }

  #ownClient(): TransactionClient<unknown> {
    const { localStore, node, runtime } = this.#parts;
    this.#client ??= createTransactionClient({ schedulerClient: node.schedulerClient, localStore, runtime });
    return this.#client;
  }

  async #awaitCollection(signal: AbortSignal): Promise<void> {
    const { node, runtime } = this.#parts;
    // A database that has only raw keys has never begun a collection, and needs none.
    if (this.#notes?.get('collectsFrom') !== undefined || (await node.schedulerClient.getGcSafePoint?.(signal)))
      this.startCollecting();
    const mayGo = (): boolean => !this.#isCollecting || this.#idleStretches >= idleStretches;
    await poll(runtime, { policy: retryPolicies.inProcess, signal }, mayGo);
  }

  async #collect(
    lifetimeMs: number,
    signal?: AbortSignal,
    spreadMs?: number,
  ): ReturnType<TransactionClient<unknown>['collect']> {
    const { archive, node, transactions } = this.#parts;
    const notes = this.#notes;
    // The safe point moves first, and would tell the next process that nothing is due.
    notes?.set('collectsFrom', notes.get('collectsFrom') ?? '');
    await archive()?.whenCaughtUp();
    signal?.throwIfAborted();
    let logBytes = node.store.metrics().logBytes;
    const reached = (key: Uint8Array): void => {
      const before = logBytes;
      logBytes = node.store.metrics().logBytes;
      this.#idleStretches = logBytes === before ? this.#idleStretches + 1 : 0;
      notes?.set('collectsFrom', textOf(key));
    };
    const client = this.#ownClient();
    // The collection may begin a rebuild.
    notes?.set('rebuiltIndexesFor', undefined);
    this.#isCollecting = true;
    transactions.useBookmark(notes && { from: keyOf(notes.get('collectsFrom')), reached });
    try {
      return await client.collect(lifetimeMs, signal, spreadMs);
    } finally {
      // After a failure too, or a damaged key would keep the collection from all keys before it.
      if (!this.#isClosed) notes?.set('collectsFrom', undefined);
      transactions.useBookmark(undefined);
      this.#isCollecting = false;
      this.#idleStretches = 0;
    }
  }

  /** A close completes the archive in any case. */
  async #tendArchive(isOpening: boolean, signal: AbortSignal): Promise<void> {
    const archive = this.#parts.archive();
    if (isOpening) await archive?.catchUp('restorable', signal);
    if (await archive?.awaitRetention(this.#notes?.get('retainedAtMs') ?? 0, signal))
      this.#notes?.set('retainedAtMs', this.#parts.runtime.clock.wallMs());
  }

  async #archiveLogs(signal: AbortSignal): Promise<void> {
    using deadline = new Deadline(this.#parts.runtime, { timeoutMs: logReadingMs, signal });
    await this.#parts.archive()?.catchUp('changes', deadline.signal);
  }
}
