import type { LocalStore } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import { type ConfinedDependencies, rebuildIndexes } from '@flotilla/collection';
import type { CatalogSource } from '@flotilla/mvcc';
import { flotillapb, kvrpcpb, resumeKeyOf, tinykvpb } from '@flotilla/protocol';
import { indexJobsPrefix, overlap, prefixEnd, successorOf } from '@flotilla/region';
import type { TimerHandle } from '@flotilla/runtime';
import { CallTime, codecOf, type IndexUpkeep, isRestoring } from '@flotilla/txn-client';
import { clusterKeyOf, collectionOfSchemaChange, maxTimestamp } from '@flotilla/txn-format';
import { confinedDependenciesOf, TransactionRunner } from '../transaction-runner.ts';
import { AbandonedChanges, lookAfterMs } from './abandoned-changes.ts';

type AgentOptions = Pick<ClusterReach, 'channels' | 'runtime' | 'schedulerClient'> & {
  readonly localStore?: (() => LocalStore) | undefined;
};

type LocalScan = (request: kvrpcpb.ScanRequest) => Promise<kvrpcpb.ScanResponse>;

/** What the agent needs once it asks other regions. */
interface Opened {
  readonly transactions: TransactionRunner<Uint8Array>;
  readonly deps: ConfinedDependencies;
  readonly changes: AbandonedChanges;
}

const changesEnd = prefixEnd(indexJobsPrefix);
const changesRange = { startKey: clusterKeyOf(indexJobsPrefix), endKey: clusterKeyOf(changesEnd) };
const keysPerScan = 256;
/** A write waits for the catalog with its keys latched. */
const readTimeoutMs = 1_000;

/** The agent writes no entries, so its transactions have no rows to add. */
const noUpkeep: IndexUpkeep = { addRows: () => undefined, learnFrom: async () => false };

/**
 * A store as a client of indexes. It reads catalogs for its leaders, and finishes the schema changes whose callers have gone. A store
 * looks after the schema changes that are recorded in the regions that it leads, when it begins to lead and when one is written. When it begins to lead, it
 * also begins the rebuilds of indexes, or waits until all nodes are upgraded and begins them then.
 */
export class IndexAgent implements CatalogSource {
  readonly #options: AgentOptions;
  readonly #scanLocally: LocalScan;
  readonly #closing = new AbortController();
  /** Made when it is first needed, which in a small database without indexes is never. */
  #opened: Opened | undefined;
  /** The regions that this store leads and that may hold schema changes. */
  #led: readonly kvrpcpb.Context[] = [];
  /** Changes with the terms and epochs of those regions. */
  #leadership = '';
  #timer: TimerHandle | undefined;
  #isLooking = false;
  #isDue = false;
  #sweep: 'due' | 'running' | 'done' = 'due';

  constructor(options: AgentOptions, scanLocally: LocalScan) {
    this.#options = options;
    this.#scanLocally = scanLocally;
  }

  get clusterId(): number {
    return this.#options.schedulerClient.clusterId;
  }

  /** No region demands the schema version of a catalog that is still locked, so its lock is passed. */
  async read(key: Uint8Array): Promise<Uint8Array | undefined> {
    const { deps } = this.#open().transactions;
    const time = new CallTime(deps, { timeoutMs: readTimeoutMs });
    const passLocks: bigint[] = [];
    const build = (context: kvrpcpb.Context) =>
      kvrpcpb.GetRequest.create({ context, key, version: maxTimestamp, passLocks });
    while (true) {
      const { error, notFound, value } = await deps.requests.single(
        'get',
        key,
        tinykvpb.TinyKv.kvGet,
        build,
        time.options,
      );
      if (error === undefined) return notFound ? undefined : value;
      if (error.locked === undefined) throw new Error(error.abort);
      passLocks.push(error.locked.lockVersion);
    }
  }

  /** Takes in the store's regions as they are now. */
  noteRegions(regions: readonly flotillapb.RegionStatus[]): void {
    const { channels, localStore } = this.#options;
    if (channels === undefined && localStore === undefined) return;
    const led: kvrpcpb.Context[] = [];
    let leadership = '';
    for (const { peer, region, role, term } of regions) {
      if (region === undefined || role !== flotillapb.RaftRole.Leader || !overlap(region, changesRange)) continue;
      const { id: regionId, regionEpoch } = region;
      led.push(kvrpcpb.Context.create({ regionId, regionEpoch, peer }));
      leadership += `${regionId} ${term} ${regionEpoch?.version},`;
    }
    this.#led = led;
    if (leadership === this.#leadership) return;
    this.#leadership = leadership;
    if (led.length === 0) this.#opened?.changes.noteLook(new Map());
    if (led.length === 0 && this.#sweep === 'done') this.#sweep = 'due';
    this.noteWork();
  }

  noteWork(): void {
    this.#isDue = true;
    if (this.#isLooking || this.#led.length === 0 || this.#closing.signal.aborted) return;
    this.#timer ??= this.#options.runtime.timers.after(lookAfterMs, () => void this.#look());
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(new Error('the store is closed'));
    this.#timer?.cancel();
    void this.#opened?.transactions.close({ timeoutMs: 0 });
  }

  #open(): Opened {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    if (this.#opened !== undefined) return this.#opened;
    const { channels, localStore, runtime, schedulerClient } = this.#options;
    const reach = { channels, localStore: localStore?.(), runtime, schedulerClient };
    const transactions = new TransactionRunner(reach, codecOf('bytes'), noUpkeep);
    const deps = confinedDependenciesOf(transactions);
    this.#opened = { transactions, deps, changes: new AbandonedChanges(deps, signal) };
    return this.#opened;
  }

  async #look(): Promise<void> {
    this.#timer = undefined;
    this.#isLooking = true;
    this.#isDue = false;
    if (this.#sweep === 'due' && this.#led.length > 0) void this.#beginRebuilds();
    const isDone = await this.#handOverChanges().catch((error: unknown) => {
      this.#options.runtime.logger.debug('the look for schema changes has failed; trying again', { error });
      return false;
    });
    this.#isLooking = false;
    if (this.#isDue || !isDone) this.noteWork();
  }

  /** The garbage collection does the same, and so repeats what fails here for one collection. */
  async #beginRebuilds(): Promise<void> {
    this.#sweep = 'running';
    let isDone = false;
    try {
      isDone = (await rebuildIndexes(this.#open().deps, { signal: this.#closing.signal })) !== 'notYet';
    } catch (error) {
      this.#options.runtime.logger.debug('the look for indexes to rebuild has failed; trying again', { error });
    }
    this.#sweep = isDone ? 'done' : 'due';
    if (!isDone) this.noteWork();
  }

  /** Resolves with whether there are no schema changes, or only such as wait for the garbage collection. */
  async #handOverChanges(): Promise<boolean> {
    const names = new Map<string, bigint | undefined>();
    for (const context of this.#led)
      for await (const [name, changedAt] of this.#changingCollections(context)) names.set(name, changedAt);
    if (names.size === 0) {
      this.#opened?.changes.noteLook(names);
      return true;
    }
    const { changes, transactions } = this.#open();
    // A build over half of a backup would miss the other half.
    const mayRun = !(await isRestoring(transactions.deps)) && this.#led.length > 0;
    changes.noteLook(mayRun ? names : new Map());
    return mayRun && changes.areAtRest;
  }

  /** The collections whose schema changes a region holds, with the commits of their records. A locked key counts without a wait, so that no user's lock hides the others. */
  async *#changingCollections(context: kvrpcpb.Context): AsyncGenerator<readonly [string, bigint | undefined]> {
    const scan = { context, endKey: changesEnd, version: maxTimestamp, limit: keysPerScan, keysOnly: true };
    for (let startKey = indexJobsPrefix; ;) {
      const response = await this.#scanLocally(kvrpcpb.ScanRequest.create({ ...scan, startKey }));
      const { pairs, regionError } = response;
      if (regionError !== undefined) throw new Error(regionError.message);
      for (const { commitTs, key } of pairs) {
        const name = collectionOfSchemaChange(key);
        if (name !== undefined) yield [name, commitTs || undefined];
      }
      const last = resumeKeyOf(response);
      if (last.length === 0) return;
      startKey = successorOf(last);
    }
  }
}
