import type { LocalStore } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import { IndexWork, scanEntries } from '@flotilla/collection';
import type { CatalogSource } from '@flotilla/mvcc';
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { indexJobsPrefix, isKeyInRegion, prefixEnd } from '@flotilla/region';
import type { TimerHandle } from '@flotilla/runtime';
import { CallTime, isRestoring } from '@flotilla/txn-client';
import { clusterKeyOf, maxTimestamp } from '@flotilla/txn-format';
import { type CollectionClient, createCollectionClient } from '../transaction-client.ts';

type AgentOptions = Pick<ClusterReach, 'channels' | 'runtime' | 'schedulerClient'> & {
  readonly localStore?: (() => LocalStore) | undefined;
};

type LocalScan = (request: kvrpcpb.ScanRequest) => Promise<kvrpcpb.ScanResponse>;

const jobs = { start: indexJobsPrefix, end: prefixEnd(indexJobsPrefix), isReverse: false, keysOnly: true };
const firstJobKey = clusterKeyOf(indexJobsPrefix);
/** The pause before the agent looks for jobs, and between its looks at a job that another runs. */
const lookAfterMs = 1_000;
/** A write waits for the catalog with its keys latched. */
const readTimeoutMs = 1_000;

/**
 * A store as a client of indexes. It reads catalogs for the gates, and finishes the builds and drops whose callers have gone. That is
 * the task of the store that leads the region of the jobs, which looks for them when it begins to lead and when one is written.
 */
export class IndexAgent implements CatalogSource {
  readonly #options: AgentOptions;
  readonly #scanLocally: LocalScan;
  readonly #closing = new AbortController();
  /** Made when it is first needed, which in a small database without indexes is never. */
  #client: CollectionClient | undefined;
  /** The region of the jobs, while this store leads it. */
  #led: { readonly era: string; readonly context: kvrpcpb.Context } | undefined;
  #timer: TimerHandle | undefined;
  #isBusy = false;
  #isDue = false;

  constructor(options: AgentOptions, scanLocally: LocalScan) {
    this.#options = options;
    this.#scanLocally = scanLocally;
  }

  get clusterId(): number {
    return this.#options.schedulerClient.clusterId;
  }

  /** A change of the catalog that is still locked has fenced no region yet, so its lock is passed. */
  async read(key: Uint8Array): Promise<Uint8Array | undefined> {
    const { deps } = this.#open();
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
    const before = this.#led?.era;
    this.#led = undefined;
    for (const { peer, region, role, term } of regions) {
      if (region === undefined || role !== flotillapb.RaftRole.Leader || !isKeyInRegion(firstJobKey, region)) continue;
      const { id: regionId, regionEpoch } = region;
      const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer });
      this.#led = { era: `${regionId} ${term} ${regionEpoch?.version}`, context };
    }
    if (this.#led?.era !== before) this.noteWork();
  }

  noteWork(): void {
    this.#isDue = true;
    if (this.#isBusy || this.#led === undefined || this.#closing.signal.aborted) return;
    this.#timer ??= this.#options.runtime.timers.after(lookAfterMs, () => void this.#look());
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort(new Error('the store is closed'));
    this.#timer?.cancel();
    void this.#client?.close();
  }

  #open(): CollectionClient {
    this.#closing.signal.throwIfAborted();
    const { channels, localStore, runtime, schedulerClient } = this.#options;
    this.#client ??= createCollectionClient({ channels, localStore: localStore?.(), runtime, schedulerClient });
    return this.#client;
  }

  async #look(): Promise<void> {
    this.#timer = undefined;
    this.#isBusy = true;
    this.#isDue = false;
    const isDone = await this.#finishJobs().catch((error: unknown) => {
      this.#options.runtime.logger.debug('work on indexes could not be finished; trying again', { error });
      return false;
    });
    this.#isBusy = false;
    if (this.#isDue || !isDone) this.noteWork();
  }

  /** Resolves with whether there was nothing to do. */
  async #finishJobs(): Promise<boolean> {
    if (this.#led === undefined) return true;
    const { context } = this.#led;
    const range = { context, startKey: jobs.start, endKey: jobs.end, version: maxTimestamp, limit: 1, keysOnly: true };
    const { pairs, regionError } = await this.#scanLocally(kvrpcpb.ScanRequest.create(range));
    if (regionError !== undefined || pairs.length === 0) return regionError === undefined;
    const { deps } = this.#open();
    // A build over half of a backup would miss the other half.
    if (await isRestoring(deps)) return false;
    const { signal } = this.#closing;
    const names: string[] = [];
    const nameOf = ({ key }: { readonly key: Uint8Array }) => Buffer.from(key.subarray(jobs.start.length)).toString();
    for await (const name of scanEntries(deps, undefined, jobs, { signal, limit: 16 }, nameOf)) names.push(name);
    const finishing = names.map((name) => new IndexWork(deps, name, { signal }, lookAfterMs).run(() => false));
    for (const outcome of await Promise.allSettled(finishing)) if (outcome.status === 'rejected') throw outcome.reason;
    return false;
  }
}
