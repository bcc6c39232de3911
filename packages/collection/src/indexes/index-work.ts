// Building and removing indexes, in steps that any client can take. Each step ends with a transaction on the job, so that the work goes
// on where it was left. After the catalog has changed, the steps are:
//
//   1. Fence: every region of the collection demands the new generation, and the writers that were let in before have ended.
//   2. Delete the rows of dropped indexes.
//   3. Fill a new index, some entries at a time. Writers keep its rows meanwhile. The last step marks the index ready.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, compareKeys, indexCatalogKey, indexJobKey, prefixEnd, successorOf } from '@flotilla/region';
import type { BufferedWrite, PairReader } from '@flotilla/txn-client';
import { byTransaction, TransactionError, yieldTo } from '@flotilla/txn-client';
import {
  type BuildFailure,
  clusterKeyOf,
  decodeCatalog,
  decodeJob,
  encodeRecord,
  type IndexCatalog,
  type IndexJob,
  type StoredIndex,
} from '@flotilla/txn-format';
import type { CollectionCallOptions } from '../call-options.ts';
import { keyBehind, visitEntries } from '../entries/entry-ranges.ts';
import { withinTime } from '../entries/timed-call.ts';
import { DuplicateError } from './duplicate-error.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { IndexRows, indexedEntry, type Row, rowsPrefixOf } from './index-row.ts';
import { rowWrites } from './row-writes.ts';

/** The two records of a collection's indexes in one snapshot. */
export interface IndexState {
  readonly catalog: IndexCatalog;
  readonly job: IndexJob | undefined;
  /** Changes with each step. */
  readonly jobVersion: bigint | undefined;
}

/** What a step changes. */
interface Outcome {
  readonly catalog?: IndexCatalog;
  readonly job?: Partial<IndexJob>;
  readonly rows?: readonly BufferedWrite[];
}

/** What a step is given. `generation` is the one to use if the step adds or removes an index. */
interface Turn extends IndexState {
  readonly reader: PairReader;
  readonly generation: string;
  readonly attempt: number;
}

/** A runner that has finished no step for this long is taken to have gone. If it has not, some work is done twice. */
const abandonedAfterMs = 2_000;
const keptFailures = 8;

/** Reads the two records. */
export async function readState(reader: PairReader, collection: string): Promise<IndexState> {
  const [catalog, job] = await reader.readPairs([indexCatalogKey(collection), indexJobKey(collection)]);
  return { catalog: decodeCatalog(catalog?.value), job: job && decodeJob(job.value), jobVersion: job?.commitTs };
}

/** The catalog without an index. */
export function without(catalog: IndexCatalog, { id }: StoredIndex, generation: string): IndexCatalog {
  const indexes = catalog.indexes.filter((index) => index.id !== id);
  return { ...catalog, generation, indexes, dropped: [...catalog.dropped, id] };
}

/** One client's part in the work on the indexes of one collection. */
export class IndexWork {
  readonly #deps: IndexDependencies;
  readonly #collection: string;
  readonly #options: CollectionCallOptions;
  readonly #pollMs: number;
  readonly #runner: number;

  /** `options` limit each step. `pollMs` is the pause between looks at a job that another client runs. */
  constructor(deps: IndexDependencies, collection: string, options: CollectionCallOptions, pollMs = 100) {
    this.#deps = deps;
    this.#collection = collection;
    this.#options = options;
    this.#pollMs = pollMs;
    this.#runner = deps.runtime.random.integer(1, 2 ** 31);
  }

  async read(): Promise<IndexState> {
    const state = await readState(await this.#deps.snapshotReader(this.#options), this.#collection);
    this.#deps.indexes.note(this.#collection, state.catalog);
    return state;
  }

  /** Changes the catalog, unless `change` gives `undefined`. */
  change(change: (catalog: IndexCatalog, generation: string) => IndexCatalog | undefined): Promise<void> {
    return this.#commit(async (turn) => {
      const catalog = change(turn.catalog, turn.generation);
      return catalog && { catalog };
    });
  }

  /** Takes steps, or waits for the client that does, until `isEnough` says so or no work is left. Resolves with the catalog then. */
  async run(isEnough: (state: IndexState) => boolean): Promise<IndexCatalog> {
    const { clock, timers } = this.#deps.runtime;
    let seen: { readonly version: bigint | undefined; readonly atMs: number } | undefined;
    while (true) {
      const state = await this.read();
      const { catalog, job, jobVersion } = state;
      if (isEnough(state) || job === undefined) return catalog;
      if (seen === undefined || seen.version !== jobVersion) seen = { version: jobVersion, atMs: clock.monotonicMs() };
      const isFree = job.runner === 0 || clock.monotonicMs() - seen.atMs >= abandonedAfterMs;
      if (isFree || job.runner === this.#runner) await this.#step(catalog, job);
      // The next read tells of an abort.
      else await timers.sleep(this.#pollMs, this.#options.signal).catch(() => {});
    }
  }

  async #step({ dropped, generation }: IndexCatalog, job: IndexJob): Promise<void> {
    const [id] = dropped;
    if (job.fenced !== generation) {
      await this.#fence(BigInt(generation), false);
      await this.#fence(BigInt(generation), true);
      await this.#commit(async ({ catalog }) =>
        catalog.generation === generation ? { job: { fenced: generation } } : undefined,
      );
    } else if (id !== undefined) {
      const start = rowsPrefixOf(this.#collection, id);
      await visitEntries(this.#deps, { start, end: prefixEnd(start), isReverse: false }, true, this.#options);
      await this.#commit(async ({ catalog }) => ({
        catalog: { ...catalog, dropped: catalog.dropped.filter((other) => other !== id) },
      }));
    } else {
      await this.#commit((turn) => this.#fill(turn));
    }
  }

  /**
   * Raises the gate in each region. A transaction that was let in just before may have begun after the timestamp of that pass, so
   * only a second pass waits for the locks.
   */
  async #fence(generation: bigint, awaitsLocks: boolean): Promise<void> {
    const [deps, collection] = [this.#deps, this.#collection];
    const version = await withinTime(deps, this.#options, (time) => time.timestamp(deps.timestamps));
    const build = (context: kvrpcpb.Context) =>
      kvrpcpb.FenceEntriesRequest.create({ context, collection, generation, version });
    const prefix = collectionPrefix(collection);
    const end = clusterKeyOf(prefixEnd(prefix));
    for (let from: Uint8Array | undefined = clusterKeyOf(prefix); from !== undefined && compareKeys(from, end) < 0; ) {
      const routed: Uint8Array = from;
      from = await withinTime(deps, this.#options, async (time) => {
        while (true) {
          const { kvFenceEntries } = flotillapb.Transactions;
          const { region, response } = await deps.requests.byClusterKey(
            'fence',
            routed,
            kvFenceEntries,
            build,
            time.options,
          );
          const locks = response.errors.flatMap(({ locked }) => locked ?? []);
          if (!awaitsLocks || locks.length === 0) return keyBehind(region);
          for (const own of byTransaction(locks))
            await yieldTo(own, { start: version, primary: undefined }, deps, time);
        }
      });
    }
  }

  /** Writes the rows of the next entries. After a conflict with writers it takes fewer. */
  async #fill({ attempt, catalog, generation, job, reader }: Turn): Promise<Outcome | undefined> {
    if (job?.fenced !== catalog.generation) return undefined;
    const index = catalog.indexes.find(({ isReady }) => !isReady);
    if (index === undefined) return {};
    const rows = new IndexRows(this.#collection, index);
    const prefix = collectionPrefix(this.#collection);
    const filled = job.filling?.id === index.id ? job.filling : undefined;
    const start = filled === undefined ? prefix : successorOf(Buffer.from(filled.after, 'base64'));
    const limit = Math.ceil(this.#deps.config.scanPagePairs / 2 / 4 ** Math.min(attempt - 1, 5));
    const keys: Uint8Array[] = [];
    const wanted: Row[] = [];
    for await (const pair of reader.scanPairs({ start, end: prefixEnd(prefix), isReverse: false }, limit)) {
      const row = rows.rowOf(indexedEntry(pair));
      keys.push(pair.key);
      if (row !== undefined) wanted.push(row);
    }
    try {
      for (const row of wanted) rows.checkSize(row);
      // An entry whose fields keep changing has its row from its writer, and would keep the build in conflict.
      const stored = attempt === 1 ? [] : await reader.readPairs(wanted.map(({ key }) => key));
      const changes = wanted.map((after, at) => ({
        after,
        before: stored[at] && { ...after, value: stored[at].value },
      }));
      const writes = await rowWrites(rows, changes, (some) => reader.readPairs(some));
      if (keys.length === limit) {
        const after = Buffer.from(keys.at(-1) as Uint8Array).toString('base64');
        return { rows: writes, job: { filling: { id: index.id, after, entries: (filled?.entries ?? 0) + limit } } };
      }
      const indexes = catalog.indexes.map((one) => (one === index ? { ...one, isReady: true } : one));
      return { rows: writes, catalog: { ...catalog, indexes }, job: { runner: 0, filling: undefined } };
    } catch (error) {
      const failures = [...catalog.failures, failureOf(index, error)].slice(-keptFailures);
      return { catalog: { ...without(catalog, index, generation), failures } };
    }
  }

  /** Runs a step's transaction. The job is deleted with the last step. */
  async #commit(step: (turn: Turn) => Promise<Outcome | undefined>): Promise<void> {
    await this.#deps.transact(async (tx) => {
      const entries = tx.entries();
      const reader = await entries.reader();
      const state = await readState(reader, this.#collection);
      const outcome = await step({ ...state, reader, generation: String(tx.snapshotVersion), attempt: tx.attempt });
      if (outcome === undefined) return;
      const { catalog = state.catalog, rows = [] } = outcome;
      const job = { fenced: state.catalog.generation, ...state.job, runner: this.#runner, ...outcome.job };
      const hasWork =
        job.fenced !== catalog.generation ||
        catalog.dropped.length > 0 ||
        catalog.indexes.some(({ isReady }) => !isReady);
      for (const { key, value } of rows) entries.write(key, value);
      if (catalog !== state.catalog) entries.write(indexCatalogKey(this.#collection), encodeRecord(catalog));
      entries.write(indexJobKey(this.#collection), hasWork ? encodeRecord(job) : undefined);
    }, this.#options);
  }
}

/** Throws an error again unless it shows that the entries do not fit the index. */
function failureOf({ id }: StoredIndex, error: unknown): BuildFailure {
  if (error instanceof DuplicateError) {
    const [first, second] = DuplicateError.storedKeysOf(error).map((key) => Buffer.from(key).toString('base64'));
    return { id, message: error.message, keys: [first as string, second as string] };
  }
  if (error instanceof TransactionError && error.code === 'invalidArgument') return { id, message: error.message };
  throw error;
}
