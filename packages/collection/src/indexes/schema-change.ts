// Building and removing indexes, in steps that any client or node can take. Each step ends with a transaction on the record of the
// schema change, so that the work goes on where it was left. After the catalog has changed, the steps are:
//
//   1. Every region of the collection demands the new schema version, and the writers that were let in before have ended.
//   2. Delete the rows of dropped indexes.
//   3. Backfill a new index, some entries at a time. The last step marks the index ready.
import type { Runtime } from '@flotilla/runtime';
import type { BufferedWrite } from '@flotilla/txn-client';
import {
  catalogLimits,
  hasIndexKinds,
  type IndexCatalog,
  IndexRows,
  type SchemaChange,
  type StoredIndex,
} from '@flotilla/txn-format';
import { LeaseWatch } from '../lease-watch.ts';
import { backfillStep } from './backfill.ts';
import {
  type ConfinedCollection,
  type ConfinedTransaction,
  ReadBudgetError,
  type SchemaState,
} from './confined-collection.ts';

/** What a step changes. */
interface Outcome {
  readonly catalog?: IndexCatalog;
  readonly change?: Partial<SchemaChange>;
  readonly rows?: readonly BufferedWrite[];
}

/** Each step renews its runner's lease. If a runner that has lost the lease is only slow, some work is done twice. */
const leaseMs = 2_000;

/** The catalog without an index. */
export function without(catalog: IndexCatalog, { id }: StoredIndex, schemaVersion: string): IndexCatalog {
  const indexes = catalog.indexes.filter((index) => index.id !== id);
  return { ...catalog, generation: schemaVersion, indexes, dropped: [...catalog.dropped, id] };
}

/** One client's or node's share of the schema changes of one collection. */
export class SchemaChangeRunner {
  readonly #collection: ConfinedCollection;
  readonly #watch: LeaseWatch;
  readonly #id: number;
  readonly #maxStepEntries: number;
  /** Falls when large values have exceeded the read budget of a step, and then rises again. */
  #stepEntries: number;

  /**
   * A step of a backfill reads up to `scanPagePairs` entries, less room for the two records that it may write with their rows. `pollMs` is
   * the pause between calls of `advance` while another runner is at work.
   */
  constructor(collection: ConfinedCollection, { clock, random }: Runtime, scanPagePairs: number, pollMs?: number) {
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
      // A store of release 0.4 would take such a catalog, and then refuse the writers that keep its indexes.
      if (catalog !== undefined && hasIndexKinds(catalog) && !hasIndexKinds(state.catalog)) await tx.presumeCatalog();
      return catalog && { catalog };
    });
  }

  /** Takes the step that follows a state which was just read. Resolves with false if there is none, or another runner is at work. */
  async advance({ catalog, change, changedAt }: SchemaState): Promise<boolean> {
    if (change === undefined) return false;
    const hasRunOut = this.#watch.look(String(changedAt), leaseMs) || this.#collection.hasDeadRunner(changedAt);
    if (!hasRunOut && change.runner !== 0 && change.runner !== this.#id) return false;
    const [droppedId] = catalog.dropped;
    if (change.enforcedVersion !== catalog.generation) await this.#enforce(catalog.generation);
    else if (droppedId !== undefined) await this.#deleteRows(droppedId);
    else await this.#backfill();
    return true;
  }

  async #enforce(schemaVersion: string): Promise<void> {
    await this.#collection.enforceSchemaVersion(schemaVersion);
    await this.#commit(async ({ catalog }) =>
      catalog.generation === schemaVersion ? { change: { enforcedVersion: schemaVersion } } : undefined,
    );
  }

  async #deleteRows(indexId: string): Promise<void> {
    await this.#collection.deleteRows(indexId);
    await this.#commit(async ({ catalog }) => ({
      catalog: { ...catalog, dropped: catalog.dropped.filter((id) => id !== indexId) },
    }));
  }

  async #backfill(): Promise<void> {
    try {
      await this.#commit((state, tx) => this.#nextRows(state, tx));
      this.#stepEntries = Math.min(this.#maxStepEntries, 2 * this.#stepEntries);
    } catch (error) {
      if (!(error instanceof ReadBudgetError) || this.#stepEntries === 1) throw error;
      this.#stepEntries = Math.ceil(this.#stepEntries / 8);
    }
  }

  /** After a conflict with writers a step takes fewer entries. */
  async #nextRows({ catalog, change }: SchemaState, tx: ConfinedTransaction): Promise<Outcome | undefined> {
    if (change?.enforcedVersion !== catalog.generation) return undefined;
    const index = catalog.indexes.find(({ isReady }) => !isReady);
    if (index === undefined) return {};
    const from = change.backfill?.indexId === index.id ? change.backfill : undefined;
    const limit = Math.ceil(this.#stepEntries / 4 ** Math.min(tx.attempt - 1, 5));
    const step = await backfillStep(tx, new IndexRows(this.#collection.name, index), from, limit);
    if (step.type === 'failure') {
      const failures = [...catalog.failures, step.failure].slice(-catalogLimits.failures);
      return { catalog: { ...without(catalog, index, tx.nextSchemaVersion), failures } };
    }
    const progress = step.next === undefined ? { runner: 0, backfill: undefined } : { backfill: step.next };
    const arrayFields = [...new Set([...(index.arrayFields ?? []), ...step.arrayFields])].sort((a, b) => a - b);
    const hasNewArrays = arrayFields.length > (index.arrayFields?.length ?? 0);
    if (step.next !== undefined && !hasNewArrays) return { rows: step.writes, change: progress };
    const built = { ...index, isReady: step.next === undefined, ...(hasNewArrays && { arrayFields }) };
    const indexes = catalog.indexes.map((one) => (one === index ? built : one));
    return { rows: step.writes, catalog: { ...catalog, indexes }, change: progress };
  }

  /** Runs a step's transaction. The last step deletes the record of the schema change. */
  #commit(step: (state: SchemaState, tx: ConfinedTransaction) => Promise<Outcome | undefined>): Promise<void> {
    return this.#collection.transact(async (tx) => {
      const state = await tx.readState();
      const outcome = await step(state, tx);
      if (outcome === undefined) return;
      const { catalog = state.catalog, rows = [] } = outcome;
      const before = state.change ?? { enforcedVersion: state.catalog.generation, backfill: undefined };
      const change = { ...before, runner: this.#id, ...outcome.change };
      const hasWork =
        change.enforcedVersion !== catalog.generation ||
        catalog.dropped.length > 0 ||
        catalog.indexes.some(({ isReady }) => !isReady);
      for (const row of rows) tx.writeRow(row);
      if (catalog !== state.catalog) tx.writeCatalog(catalog);
      tx.writeSchemaChange(hasWork ? change : undefined);
    });
  }
}
