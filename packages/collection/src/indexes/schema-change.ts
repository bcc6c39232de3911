// Building and removing indexes, in steps that any client or node can take. Each step ends with a transaction on the record of the
// schema change, so that the work goes on where it was left. After the catalog has changed, the steps are:
//
//   1. Every region of the collection demands the new schema version, and the writers that were let in before have ended.
//   2. Note the time from which on no snapshot has a retired index. Its rows are left to `retired-rows.ts`.
//   3. Delete the rows of the other dropped indexes.
//   4. Backfill a new index, some entries at a time. The last step marks the index ready, and drops the one that it rebuilds.
//
// The record stays until the rows of the retired indexes are gone, since the garbage collection finds them by it.
import type { Runtime } from '@flotilla/runtime';
import type { BufferedWrite } from '@flotilla/txn-client';
import {
  type Backfill,
  type BuildFailure,
  catalogLimits,
  type IndexCatalog,
  IndexRows,
  isRebuild,
  type SchemaChange,
  type StoredIndex,
} from '@flotilla/txn-format';
import { LeaseWatch } from '../lease-watch.ts';
import { type Finding, leftStep } from './backfill.ts';
import { fillRun } from './backfill-run.ts';
import {
  type ConfinedCollection,
  type ConfinedTransaction,
  ReadBudgetError,
  type SchemaState,
} from './confined-collection.ts';
import { withNextRebuild, withoutRepaired } from './index-rebuild.ts';

/** What a step changes. */
interface Outcome {
  readonly catalog?: IndexCatalog;
  readonly change?: Partial<SchemaChange>;
  readonly rows?: readonly BufferedWrite[];
}

type Step = (state: SchemaState, tx: ConfinedTransaction) => Promise<Outcome | undefined>;

/** An index that is being built, and how far that has come. */
interface BackfillTask {
  readonly index: StoredIndex;
  readonly from: Backfill | undefined;
}

/** A step of a schema change. `end` deletes a record that has no work left. */
export type DueStep =
  | { readonly type: 'enforce' }
  | { readonly type: 'retire' }
  | { readonly type: 'deleteRows'; readonly indexId: string }
  | ({ readonly type: 'backfill' } & BackfillTask)
  | { readonly type: 'end' };

/** The options of `SchemaChangeRunner.advance`. */
export interface AdvanceOptions {
  readonly takesOver?: boolean;
  /** Hears, during a long step of a backfill, how many entries the work so far is worth. */
  readonly onProgress?: ((indexId: string, done: number) => void) | undefined;
}

/** Each step renews its runner's lease. If a runner that has lost the lease is only slow, some work is done twice. */
const leaseMs = 2_000;

/** The rows of a run of the backfill that a caller keeps in memory, as `fillRun` counts them. The rows of a later run cost more, since they fall between stored ones. */
const defaultBytesPerRun = 128 * 1024 * 1024;
/** Each run multiplies the entries that are done by this, so that a small collection shows its progress too. */
const runGrowth = 16;

/**
 * The catalog without an index. Its rows are left to the garbage collection, unless a client may know it as unique: such a
 * client believes a row without a look at the catalog.
 */
export function without(catalog: IndexCatalog, index: StoredIndex, schemaVersion: string): IndexCatalog {
  const { id, isReady, unique } = index;
  const indexes = catalog.indexes.filter((one) => one.id !== id);
  const retired = unique && isReady ? catalog.retired : [...(catalog.retired ?? []), { id }];
  return { ...catalog, generation: schemaVersion, indexes, dropped: [...catalog.dropped, id], retired };
}

/** The step that is due; `undefined` if there is none but for the garbage collection. */
export function nextStepOf({ catalog, change }: Pick<SchemaState, 'catalog' | 'change'>): DueStep | undefined {
  const { dropped, generation, indexes, retired = [] } = catalog;
  if (change === undefined) return undefined;
  if (change.enforcedVersion !== generation) return { type: 'enforce' };
  if (retired.some(({ since }) => since === undefined)) return { type: 'retire' };
  const indexId = dropped.find((id) => !retired.some((one) => one.id === id));
  if (indexId !== undefined) return { type: 'deleteRows', indexId };
  // Somebody waits for a new index, and nobody for a rebuild.
  const index = indexes.find((one) => !one.isReady && !isRebuild(one)) ?? indexes.find(isRebuild);
  if (index === undefined) return dropped.length > 0 ? undefined : { type: 'end' };
  return { type: 'backfill', index, from: change.backfill?.indexId === index.id ? change.backfill : undefined };
}

/** One client's or node's share of the schema changes of one collection. */
export class SchemaChangeRunner {
  readonly #collection: ConfinedCollection;
  readonly #watch: LeaseWatch;
  readonly #id: number;
  readonly #maxStepEntries: number;
  /** Falls when large values have exceeded the read budget of a step, and then rises again. */
  #stepEntries: number;
  readonly #clock: Runtime['clock'];
  readonly #bytesPerRun: number;

  /**
   * A step of a backfill reads up to `scanPagePairs` entries, less room for the two records that it may write with their rows. `pollMs` is
   * the pause between calls of `advance` while another runner is at work.
   */
  constructor(
    collection: ConfinedCollection,
    { clock, random }: Runtime,
    scanPagePairs: number,
    pollMs?: number,
    bytesPerRun: number = defaultBytesPerRun,
  ) {
    this.#clock = clock;
    this.#bytesPerRun = bytesPerRun;
    this.#collection = collection;
    this.#watch = new LeaseWatch(clock, pollMs);
    this.#id = random.integer(1, 2 ** 31);
    this.#maxStepEntries = Math.max(1, scanPagePairs - 2);
    this.#stepEntries = this.#maxStepEntries;
  }

  /** Changes the catalog, unless `edit` gives `undefined`. */
  editCatalog(
    edit: (
      catalog: IndexCatalog,
      schemaVersion: string,
    ) => Promise<IndexCatalog | undefined> | IndexCatalog | undefined,
  ): Promise<void> {
    return this.#commit(async (state, tx) => {
      const catalog = await edit(state.catalog, tx.nextSchemaVersion);
      return catalog && { catalog };
    });
  }

  /** Begins the rebuild that is due, unless other work is under way. Any runner may take the next step. */
  beginRebuild(): Promise<void> {
    return this.#commit(async (state, tx) => {
      if (nextStepOf(state) !== undefined) return undefined;
      const repaired = await withoutRepaired(state.catalog, this.#collection.name, tx);
      const catalog = withNextRebuild(repaired, tx.nextSchemaVersion);
      if (catalog === state.catalog && catalog.indexes.every(({ isReady }) => isReady)) return undefined;
      // A client of release 0.9 takes a hidden index for ready, and so may have deleted the record of its build.
      return { catalog, change: { runner: 0, enforcedVersion: '0' } };
    });
  }

  /** Takes the step that follows a state which was just read. Resolves with false if there is none, or another runner is at work. */
  async advance(state: SchemaState, { onProgress, takesOver = false }: AdvanceOptions = {}): Promise<boolean> {
    const { catalog, change, changedAt } = state;
    const step = nextStepOf(state);
    if (change === undefined || step === undefined) return false;
    const hasRunOut = this.#watch.look(String(changedAt), leaseMs) || this.#collection.hasDeadRunner(changedAt);
    const hasOtherRunner = change.runner !== 0 && change.runner !== this.#id;
    if (hasOtherRunner && !takesOver && !hasRunOut) return false;
    if (step.type === 'enforce') await this.#enforce(catalog.generation);
    else if (step.type === 'retire') await this.#retire();
    else if (step.type === 'deleteRows') await this.#deleteRows(step.indexId);
    else if (step.type === 'end') await this.#commit(async () => ({}));
    else await this.#backfill(step, hasOtherRunner ? state : undefined, onProgress);
    return true;
  }

  /** Takes out of the catalog a dropped index whose rows are gone. The present runner keeps its lease, unless `takesLease` is set. */
  forget(indexId: string, { takesLease = false } = {}): Promise<void> {
    return this.#commit(async ({ catalog, change }) => {
      if (!catalog.dropped.includes(indexId)) return undefined;
      const dropped = catalog.dropped.filter((id) => id !== indexId);
      const retired = catalog.retired?.filter(({ id }) => id !== indexId);
      return { catalog: { ...catalog, dropped, retired }, change: takesLease ? {} : { runner: change?.runner ?? 0 } };
    });
  }

  async #enforce(schemaVersion: string): Promise<void> {
    await this.#collection.enforceSchemaVersion(schemaVersion);
    await this.#commit(async ({ catalog }) =>
      catalog.generation === schemaVersion ? { change: { enforcedVersion: schemaVersion } } : undefined,
    );
  }

  #retire(): Promise<void> {
    return this.#commit(async (state, tx) => {
      if (nextStepOf(state)?.type !== 'retire') return undefined;
      // The version is the timestamp of the transaction's snapshot.
      const retired = state.catalog.retired?.map(({ id, since = tx.nextSchemaVersion }) => ({ id, since }));
      return { catalog: { ...state.catalog, retired } };
    });
  }

  async #deleteRows(indexId: string): Promise<void> {
    await this.#collection.deleteRows(indexId);
    await this.forget(indexId, { takesLease: true });
  }

  /**
   * Has the leaders write the rows of the next entries, and transactions those that the leaders have left. The cursor moves once all are
   * written, so a run that ends early is done again. A runner that has taken over in the state `lapsed` gives way if the former one
   * turns out to be only slow, since that one's run is further on, and would be lost.
   */
  async #backfill(
    { from, index }: BackfillTask,
    lapsed: SchemaState | undefined,
    onProgress: AdvanceOptions['onProgress'],
  ): Promise<void> {
    const rows = new IndexRows(this.#collection.name, index);
    const isCurrent = (state: SchemaState): boolean => {
      const now = nextStepOf(state);
      if (lapsed && state.change?.runner === lapsed.change?.runner && state.changedAt !== lapsed.changedAt)
        return false;
      return now?.type === 'backfill' && now.index.id === index.id && now.from?.entries === from?.entries;
    };
    const snapshot = await this.#collection.openSnapshot();
    if (!isCurrent(await snapshot.readState())) return;
    let renewedMs = this.#clock.monotonicMs();
    let goesOn = true;
    const renew = async (done: number): Promise<boolean> => {
      if (!goesOn || this.#clock.monotonicMs() - renewedMs < leaseMs / 4) return goesOn;
      renewedMs = this.#clock.monotonicMs();
      await this.#commit(async (state) => {
        goesOn = isCurrent(state);
        return goesOn ? {} : undefined;
      });
      if (goesOn) onProgress?.(index.id, (from?.entries ?? 0) + Math.floor(done));
      return goesOn;
    };
    const entries = Math.max(this.#maxStepEntries, (runGrowth - 1) * (from?.entries ?? 0));
    const run = await fillRun(snapshot, rows, from, { entries, bytes: this.#bytesPerRun }, renew);
    if (run === undefined) return;
    for (let done = 0; goesOn && done < run.left.length;) {
      let examined = 0;
      const isCommitted = await this.#withinBudget(async (state, tx) => {
        examined = 0;
        goesOn = isCurrent(state);
        if (!goesOn) return undefined;
        const step = await leftStep(tx, rows, run.left.slice(done, done + this.#entriesOf(tx)));
        if (step.type === 'failure') return this.#failure(state, index, step.failure, tx);
        examined = step.examined;
        return { rows: step.writes };
      });
      if (isCommitted) done += examined;
    }
    if (!goesOn) return;
    await this.#commit(async (state, tx) => (isCurrent(state) ? progressOf(state, index, run, tx) : undefined));
  }

  /** As `#commit`. Resolves with false if the step has read too much, and is to be taken again with fewer entries. */
  async #withinBudget(step: Step): Promise<boolean> {
    try {
      await this.#commit(step);
      this.#stepEntries = Math.min(this.#maxStepEntries, 2 * this.#stepEntries);
      return true;
    } catch (error) {
      if (!(error instanceof ReadBudgetError) || this.#stepEntries === 1) throw error;
      this.#stepEntries = Math.ceil(this.#stepEntries / 8);
      return false;
    }
  }

  /** After a conflict with writers a step takes fewer entries. */
  #entriesOf({ attempt }: ConfinedTransaction): number {
    return Math.ceil(this.#stepEntries / 4 ** Math.min(attempt - 1, 5));
  }

  #failure({ catalog }: SchemaState, index: StoredIndex, failure: BuildFailure, tx: ConfinedTransaction): Outcome {
    // The index that was to be rebuilt stays as it is.
    const noted = { ...failure, id: index.replaces ?? index.id };
    const failures = [...catalog.failures, noted].slice(-catalogLimits.failures);
    const rest = { ...without(catalog, index, tx.nextSchemaVersion), failures };
    // A further failure would push one out, whose rebuild would then begin again at once.
    const goesOn = isRebuild(index) && failures.length < catalogLimits.failures;
    return { catalog: goesOn ? withNextRebuild(rest, tx.nextSchemaVersion) : rest };
  }

  /** Runs a step's transaction. The last step deletes the record of the schema change. */
  #commit(step: Step): Promise<void> {
    return this.#collection.transact(async (tx) => {
      const state = await tx.readState();
      const outcome = await step(state, tx);
      if (outcome === undefined) return;
      const { catalog = state.catalog, rows = [] } = outcome;
      const before = state.change ?? { enforcedVersion: state.catalog.generation, backfill: undefined };
      const change = { ...before, runner: this.#id, ...outcome.change };
      const next = nextStepOf({ catalog, change });
      for (const row of rows) tx.writeRow(row);
      if (catalog !== state.catalog) tx.writeCatalog(catalog);
      if (next?.type === 'end') tx.writeSchemaChange(undefined);
      else tx.writeSchemaChange(next === undefined ? { ...change, runner: 0 } : change);
    });
  }
}

/** What a step changes that has written the rows of some entries. */
function progressOf({ catalog }: SchemaState, { id }: StoredIndex, found: Finding, tx: ConfinedTransaction): Outcome {
  const { next, traits } = found;
  const change = next === undefined ? { runner: 0, backfill: undefined } : { backfill: next };
  if (next !== undefined && traits === undefined) return { change };
  const index = catalog.indexes.find((one) => one.id === id) as StoredIndex;
  const built = { ...index, ...traits, isReady: next === undefined };
  const indexes = catalog.indexes.map((one) => (one === index ? built : one));
  const old = built.isReady ? indexes.find((one) => one.id === index.replaces) : undefined;
  if (old === undefined) return { catalog: { ...catalog, indexes }, change };
  // The index keeps its place in the list.
  const swapped = indexes.flatMap((one) => (one === old ? [built] : one === built ? [] : [one]));
  const rest = without({ ...catalog, indexes: swapped }, old, tx.nextSchemaVersion);
  return { catalog: withNextRebuild(rest, tx.nextSchemaVersion), change };
}
