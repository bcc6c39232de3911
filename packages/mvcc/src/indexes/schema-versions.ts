// A transaction writes the rows of indexes together with its entries, and a leader refuses the writers that would not: each write names the
// schema version that it keeps, and the leader compares that with the collection's, which it has in memory. The catalog and the wire
// call the schema version `generation`.
//
// A leader reads a collection's catalog once for each term and version of its region. The catalog lies just before the entries, so only
// the collection in whose middle a region begins has it elsewhere. For that one the leader asks the catalog's region, and records the
// answer in its own, so that later leaders depend on no other region.
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys, entriesPrefix, indexJobsPrefix, keyText, successorOf } from '@flotilla/region';
import {
  clusterKeyOf,
  currentRowsFormat,
  decodeCatalog,
  hasCurrentRows,
  IndexRows,
  indexMismatch,
  rowsFormatOf,
  unmarkedVersion,
} from '@flotilla/txn-format';
import type { LeaderMemory } from '../memory/region-knowledge.ts';
import { KeyRecords } from '../records/key-records.ts';
import type { RegionSteps } from '../region-steps.ts';
import type { RegionView } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';
import { olderCatalogRefusal } from './catalog-refusal.ts';
import { FormerWrites } from './former-writes.ts';
import { readSchema, recordSchema, type Schema } from './schema-record.ts';

/** What a store needs from outside its regions to know the schemas of collections. */
export interface CatalogSource {
  readonly clusterId: number;
  /** The latest committed value of a catalog. */
  read(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** Hears that there may be unfinished work on indexes. */
  noteWork(): void;
  close(): void;
}

type Refusal = errorpb.Error | undefined;

/** A schema, with its indexes if the leader has read them from a catalog in its own region. */
interface KnownSchema extends Schema {
  readonly indexes?: readonly IndexRows[] | undefined;
}

/** The schemas that one leader knows. */
interface RegionSchemas {
  /**
   * By the `keyText` of the collection's prefix.
   *
   * Invariant: a schema is here only once the region's data have it, as the catalog or as the record. So no later leader finds an older one.
   */
  readonly known: Map<string, KnownSchema>;
  learning: Promise<Refusal> | undefined;
}

/** A leader that has met more collections forgets their schemas, and reads them again. */
const maxSchemas = 4_096;
/** A leader does not keep the indexes of a larger catalog in memory, and leaves their rows to transactions. */
const maxKeptCatalogBytes = 12 * 1024;
const entriesText = keyText(entriesPrefix);
const jobsText = keyText(indexJobsPrefix);

const schemaUnknown = errorpb.Error.create({
  message: 'the leader has not learned yet whether the collection has indexes',
  serverIsBusy: errorpb.ServerIsBusy.create({ reason: "the region of the collection's first key does not answer" }),
});

/** Knows, for the regions that a store leads, which schema version the writers of each collection have to keep. */
export class SchemaVersions {
  readonly source: CatalogSource | undefined;
  readonly #steps: RegionSteps;
  readonly #regions = new WeakMap<LeaderMemory, RegionSchemas>();
  readonly #formerWrites = new FormerWrites();

  /** A store without a source has all catalogs in its own database. */
  constructor(steps: RegionSteps, source: CatalogSource | undefined) {
    this.#steps = steps;
    this.source = source;
  }

  /** `name` is the `keyText` of a key for which `isEntryKey` holds. Sets `scope.awaited` where the answer is provisional. */
  refusalOf(name: string, named: bigint, view: RegionView, scope: RequestScope): Refusal {
    const prefix = prefixOf(name);
    if (prefix === '') {
      if (name.startsWith(jobsText)) this.onIndexWork();
      return undefined;
    }
    const schema = this.#schemasOf(view).known.get(prefix) ?? this.#load(prefix, view, scope);
    const schemaVersion = named === schema?.version ? named : unmarkedVersion(named);
    if (schema === undefined || schemaVersion > schema.version) {
      scope.awaited = (context) => this.raise(context, prefix, schemaVersion);
      return schemaUnknown;
    }
    const isKept = schemaVersion === schema.version || (schemaVersion === 0n && !schema.hasIndexes);
    return isKept ? undefined : mismatchOf(prefix);
  }

  /** As `refusalOf`, for a prewrite, whose rows the client has worked out. `after` is the entry's new value. */
  prewriteRefusal(
    records: KeyRecords,
    after: Uint8Array | undefined,
    named: bigint,
    view: RegionView,
    scope: RequestScope,
  ): Refusal {
    const refusal = this.refusalOf(records.name, named, view, scope);
    if (refusal !== undefined || named === 0n || rowsFormatOf(named) === currentRowsFormat) return refusal;
    const prefix = prefixOf(records.name);
    if (this.#schemasOf(view).known.get(prefix)?.hasCurrentRows !== true) return undefined;
    const collection = collectionOf(prefix);
    const version = unmarkedVersion(named);
    const write = { key: records.key, before: records.stored?.value, after };
    const verdict = this.#formerWrites.refusalOf(collection, version, write);
    if (verdict !== 'unknown') return verdict;
    const note = (catalog: Uint8Array | undefined) => void this.#formerWrites.note(collection, version, catalog);
    if (this.#hasCatalog(prefix, view)) {
      note(catalogIn(view, scope, prefix));
      const checked = this.#formerWrites.refusalOf(collection, version, write);
      return checked === 'unknown' ? schemaUnknown : checked;
    }
    scope.awaited = () => (this.source as CatalogSource).read(catalogKeyOf(prefix)).then(note, () => schemaUnknown);
    return schemaUnknown;
  }

  /** Has the catalog of an entry's collection read again, since it may have noted traits of rows. */
  forgetIndexes(name: string, view: RegionView): void {
    this.#schemasOf(view).known.delete(prefixOf(name));
  }

  /** The indexes of the schema by which `refusalOf` has judged a key in this turn; `undefined` if the leader does not have them. */
  indexesOf(name: string, view: RegionView): readonly IndexRows[] | undefined {
    return this.#schemasOf(view).known.get(prefixOf(name))?.indexes;
  }

  /** The refusal of a write to a catalog that would spoil its indexes. Any other key passes. */
  catalogRefusal(records: KeyRecords, value: Uint8Array): Refusal {
    const { name } = records;
    if (!name.endsWith('\xfe') || !name.startsWith(entriesText) || name.includes('\xff', entriesText.length)) {
      return undefined;
    }
    return olderCatalogRefusal(collectionOf(name), records.stored?.value, value);
  }

  /** Tells the source that there may be unfinished work on indexes. */
  onIndexWork(): void {
    this.source?.noteWork();
  }

  /** Reads the catalog unless the leader knows `schemaVersion` or a later one. Refuses a version that the catalog has not reached either. */
  async raise(context: kvrpcpb.Context, prefix: string, schemaVersion: bigint): Promise<Refusal> {
    let hasRead = false;
    while (true) {
      const view = this.#steps.storage.view(context);
      if (view.type === 'refused') return view.error;
      const schemas = this.#schemasOf(view.value);
      const known = schemas.known.get(prefix);
      if ((known?.version ?? -1n) >= schemaVersion) return undefined;
      if (hasRead) return schemas.known.has(prefix) ? mismatchOf(prefix) : schemaUnknown;
      if (this.#hasCatalog(prefix, view.value)) {
        this.#load(prefix, view.value, this.#steps.scopeOf(view.value));
        hasRead = true;
        continue;
      }
      // A read that is under way may have begun before the version was committed.
      hasRead = schemas.learning === undefined;
      schemas.learning ??= this.#learn(context, prefix, schemas).finally(() => {
        schemas.learning = undefined;
      });
      const refusal = await schemas.learning;
      if (refusal !== undefined) return refusal;
    }
  }

  #schemasOf(view: RegionView): RegionSchemas {
    const memory = this.#steps.knowledge.memory(view);
    return this.#regions.getOrInsertComputed(memory, () => ({ known: new Map(), learning: undefined }));
  }

  /** Whether the view shows the catalog of a collection that has keys in the region. */
  #hasCatalog(prefix: string, view: RegionView): boolean {
    return this.source === undefined || compareKeys(clusterKeyOf(catalogKeyOf(prefix)), view.startKey) >= 0;
  }

  /** Reads a schema from the region's own data; `undefined` if those do not have it. */
  #load(prefix: string, view: RegionView, scope: RequestScope): Schema | undefined {
    const schema = this.#hasCatalog(prefix, view)
      ? schemaWithIndexes(prefix, catalogIn(view, scope, prefix))
      : readSchema(view, (this.source as CatalogSource).clusterId, prefix);
    const { known } = this.#schemasOf(view);
    if (known.size >= maxSchemas) known.clear();
    if (schema !== undefined) known.set(prefix, schema);
    return schema;
  }

  /** Asks the catalog's region, and records the answer. */
  async #learn(context: kvrpcpb.Context, prefix: string, schemas: RegionSchemas): Promise<Refusal> {
    const source = this.source as CatalogSource;
    const key = catalogKeyOf(prefix);
    const schema = await source.read(key).then(schemaOf, (error: unknown) => {
      this.#steps.runtime.logger.debug("a collection's indexes could not be read", {
        regionId: context.regionId,
        error,
      });
    });
    if (schema === undefined) return schemaUnknown;
    const { create } = kvrpcpb.FenceEntriesResponse;
    const decide = ({ changes }: RequestScope, view: RegionView) => {
      // Another leader may have recorded a later schema meanwhile.
      if (this.#schemasOf(view) !== schemas) return create({ regionError: schemaUnknown });
      recordSchema(changes, view, source.clusterId, prefix, schema);
      return create();
    };
    // The latch stays held while the outcome of an earlier write of the record is unknown.
    const step = { keys: [], recordLatch: successorOf(key), decide };
    const { regionError } = await this.#steps.change({ context }, create, step);
    if (regionError === undefined) schemas.known.set(prefix, schema);
    return regionError;
  }
}

/** The `keyText` of the prefix of an entry's collection; empty for any other key. */
function prefixOf(name: string): string {
  return name.startsWith(entriesText) ? name.slice(0, name.indexOf('\xff', entriesText.length) + 1) : '';
}

function catalogKeyOf(prefix: string): Uint8Array {
  return Buffer.from(`${prefix.slice(0, -1)}\xfe`, 'latin1');
}

/** The stored catalog of a collection, in a view that shows it. */
function catalogIn(view: RegionView, scope: RequestScope, prefix: string): Uint8Array | undefined {
  const key = catalogKeyOf(prefix);
  // Not `scope.records`: a store without a source also reads the catalogs in its other regions.
  return new KeyRecords(key, keyText(key), view, scope).stored?.value;
}

/** The name in the `keyText` of a collection's prefix or catalog. */
function collectionOf(prefix: string): string {
  return Buffer.from(prefix.slice(entriesText.length, -1), 'latin1').toString();
}

function schemaOf(catalog: Uint8Array | undefined): Schema {
  const { generation, indexes } = decodeCatalog(catalog);
  return { version: BigInt(generation), hasIndexes: indexes.length > 0, hasCurrentRows: indexes.some(hasCurrentRows) };
}

function schemaWithIndexes(prefix: string, catalog: Uint8Array | undefined): KnownSchema {
  if ((catalog?.length ?? 0) > maxKeptCatalogBytes) return schemaOf(catalog);
  const indexes = decodeCatalog(catalog).indexes.map((index) => new IndexRows(collectionOf(prefix), index));
  return { ...schemaOf(catalog), indexes };
}

function mismatchOf(prefix: string): errorpb.Error {
  return errorpb.Error.create(indexMismatch(collectionOf(prefix)));
}
