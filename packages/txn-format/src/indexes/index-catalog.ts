// The two records in which a collection keeps its indexes, both JSON. The catalog lists the indexes. The record of a schema change
// exists while an index is being built or removed, and tells how far that has come. Whoever changes the catalog writes the other record
// too, so that all steps conflict.
//
// Anybody who may write the collection can store anything under these keys, and nodes read them. So each field has a rule.
//
// In the catalog formats 2 and 3, an index may lie under `standsFor` or `current` in a record that earlier releases were meant to see,
// and the schema version in a field of its own. Those are only read.
//
// Catalog format 4 adds indexes with rows 5. Such an index is known by its id, and release 0.9 takes it for one with rows 4. That is right
// for as long as the index is ready and no row differs. Any other is stored under `hidden`, in a record that has another name and seems
// ready, and stores let no earlier release replace the catalog.
import type { errorpb } from '@flotilla/protocol';
import { collectionPrefix, compareKeys, indexJobKey, indexJobsPrefix } from '@flotilla/region';
import { contentOf, expiryOf, storedValue } from '../entry-value.ts';
import {
  also,
  count,
  flag,
  list,
  oneOf,
  optional,
  orElse,
  pair,
  type RecordRule,
  record,
  text,
} from '../record-rules.ts';
import { temporalNames } from '../values/kind.ts';
import { isFieldPath } from '../values/path.ts';
import { fieldOfCondition } from './field-condition.ts';
import type { FieldCondition, FieldKind, IndexKind } from './index-kind.ts';
import { hasCurrentRows } from './rows-format.ts';

/** An index as it is stored. */
export interface StoredIndex {
  /** The schema version that has added the index, with the mark of its `RowsFormat`. Its rows begin with this, so that they never mix with those of a namesake. */
  readonly id: string;
  readonly name: string;
  /** Paths with dots. */
  readonly on: readonly string[];
  readonly unique: boolean;
  readonly isReady: boolean;
  /** The kind of keys with which the collection was opened, by which messages show them. */
  readonly keys: 'text' | 'bytes' | 'tuple';
  /** Absent for an index of plain paths. */
  readonly kind?: IndexKind | undefined;
  /**
   * Where the build has found elements that give no row: arrays or Sets in a field without `each` or at the path of a condition, and
   * objects in the field with `each`. A position counts the fields, and then the conditions.
   */
  readonly arrayFields?: readonly number[] | undefined;
  /** The id of the index with earlier rows whose place this one takes. Until this one is ready, the catalog has both. */
  readonly replaces?: string | undefined;
  /** Only release 0.9 reads this note. It is kept, since that release would otherwise write the catalog again. */
  readonly hasMovedRows?: boolean | undefined;
  /** For rows 5: whether rows 4, or the rows of the index that this one replaces, would have had a row elsewhere or not at all. */
  readonly differsFromFormer?: boolean | undefined;
  /** True if `isDisplacedTime` has held for no field of a row. In rows 4, release 0.9 has judged that by the minutes alone. */
  readonly hasOnlyUtcTexts?: boolean | undefined;
}

/** Why a build has ended without its index, for a caller who has waited while another did the work. */
export interface BuildFailure {
  readonly id: string;
  readonly message: string;
  /** The stored keys, in base64, of two entries that a unique index cannot both have. They are only shown. */
  readonly keys?: readonly [string, string] | undefined;
}

/** A dropped index whose rows stay for as long as a snapshot may have the index. */
export interface RetiredIndex {
  readonly id: string;
  /** A timestamp, in decimal, at which the index was gone and no writer kept it; absent until there is one. */
  readonly since?: string | undefined;
}

/** The indexes of a collection. */
export interface IndexCatalog {
  /**
   * The schema version: the start timestamp, in decimal, of the transaction that last added or removed an index. So it also grows
   * across a restore.
   */
  readonly generation: string;
  readonly indexes: readonly StoredIndex[];
  /** The ids of removed indexes that still have rows. */
  readonly dropped: readonly string[];
  /**
   * Those of them whose rows are left to the garbage collection. Release 0.7 leaves this field out when it writes the catalog, and deletes
   * the rows of all dropped indexes itself.
   */
  readonly retired?: readonly RetiredIndex[] | undefined;
  /** The latest failures. */
  readonly failures: readonly BuildFailure[];
}

/** An `IndexCatalog` as it is stored, with each stand-in replaced by its index. */
interface StoredCatalog extends IndexCatalog {
  /** The schema version, where `generation` is `standInVersion`. */
  readonly schemaVersion?: string | undefined;
}

/** How far the rows of a new index have been written. */
export interface Backfill {
  readonly indexId: string;
  /** The key of the last entry that was read, without the collection's prefix. So it cannot lie outside the collection. */
  readonly after: Uint8Array;
  /** The number of entries that were read. */
  readonly entries: number;
}

/** How far the work on a collection's indexes has come. */
export interface SchemaChange {
  /** Who has done the last step, and is expected to do the next; 0 for anybody. */
  readonly runner: number;
  /** The schema version that all regions of the collection demand. */
  readonly enforcedVersion: string;
  readonly backfill: Backfill | undefined;
}

/** A `SchemaChange` as it is stored. */
interface StoredSchemaChange {
  readonly runner: number;
  readonly fenced: string;
  readonly filling?: StoredBackfill | undefined;
}

/** A `Backfill` as it is stored. `after` is the whole stored key, in base64. */
interface StoredBackfill {
  readonly id: string;
  readonly after: string;
  readonly entries: number;
}

/** What a catalog may hold. `createIndex` keeps within these, and a catalog beyond them lists no index. */
export const catalogLimits = {
  indexes: 64,
  /** Indexes together with the removed ones that still have rows. */
  ids: 1_024,
  nameLength: 128,
  fields: 16,
  pathLength: 256,
  conditions: 8,
  conditionLength: 256,
  failures: 8,
  messageLength: 4_096,
} as const;

/** The most characters of a collection's name. */
export const maxCollectionNameLength = 128;

/** The `generation` of a catalog of format 2 or 3 that has an index with a kind. No real version is so low. */
const standInVersion = 1n;

/** The format in which this release writes a catalog. */
export const catalogFormat = 4;

/** The largest records that keep the rules are smaller, so a longer value is not even parsed. */
const maxCatalogBytes = 8 * 1024 * 1024;
const maxSchemaChangeBytes = 32 * 1024;

/** A number in decimal that fits eight bytes. It has one spelling, because versions and ids are compared as text. */
const schemaVersion = also(text(19), (digits) => /^(0|[1-9]\d*)$/.test(digits));
/** Has room for the longest key of a store. */
const base64Key = text(16 * 1024);

const fieldKindRule = record<FieldKind>({
  each: flag,
  ignoreCase: flag,
  nulls: flag,
  descending: flag,
  keyPart: optional(count),
});

const conditionRule = also(
  record<FieldCondition>({
    path: text(catalogLimits.pathLength),
    type: oneOf('null', 'string', 'number', 'bigint', 'boolean', 'bytes', 'date', ...temporalNames),
    text: text(catalogLimits.conditionLength),
  }),
  (condition) => isFieldPath(condition.path) && fieldOfCondition(condition) !== undefined,
);

const kindRule = record<IndexKind>({
  fields: also(list(catalogLimits.fields, fieldKindRule), (kinds) => kinds.filter(({ each }) => each).length <= 1),
  where: list(catalogLimits.conditions, conditionRule),
});

const indexRule = also(
  record<StoredIndex>({
    id: schemaVersion,
    name: text(catalogLimits.nameLength),
    on: also(
      list(catalogLimits.fields, also(text(catalogLimits.pathLength), isFieldPath)),
      (paths) => paths.length > 0,
    ),
    unique: flag,
    isReady: flag,
    keys: oneOf('text', 'bytes', 'tuple'),
    kind: optional(kindRule),
    arrayFields: optional(list(catalogLimits.fields + catalogLimits.conditions, count)),
    replaces: optional(schemaVersion),
    hasMovedRows: optional(flag),
    differsFromFormer: optional(flag),
    hasOnlyUtcTexts: optional(flag),
  }),
  ({ arrayFields = [], kind, on }) =>
    (kind === undefined || kind.fields.length === on.length) &&
    arrayFields.every((at) => at < on.length + (kind?.where.length ?? 0)),
);

const indexOrStandInRule: RecordRule<StoredIndex> = (json) => {
  const { current, hidden, standsFor } = json as Readonly<Record<string, unknown>>;
  return indexRule(hidden ?? current ?? standsFor ?? json);
};

const failureRule = record<BuildFailure>({
  id: schemaVersion,
  message: text(catalogLimits.messageLength),
  keys: optional(pair(base64Key)),
});

const retiredRule = record<RetiredIndex>({ id: schemaVersion, since: optional(schemaVersion) });

const catalogRule = also(
  record<StoredCatalog>({
    generation: schemaVersion,
    schemaVersion: optional(schemaVersion),
    // One more may be a rebuild.
    indexes: list(catalogLimits.indexes + 1, indexOrStandInRule),
    dropped: list(catalogLimits.ids, schemaVersion),
    retired: orElse(optional(list(catalogLimits.ids, retiredRule)), undefined),
    failures: orElse(list(catalogLimits.failures, failureRule), []),
  }),
  ({ dropped, generation, indexes, schemaVersion = generation }) => {
    if (schemaVersion === String(standInVersion)) return false;
    if (indexes.filter((index) => !isRebuild(index)).length > catalogLimits.indexes) return false;
    const ids = [...indexes.map(({ id }) => id), ...dropped];
    return ids.length <= catalogLimits.ids && new Set(ids).size === ids.length;
  },
);

const backfillRule = record<StoredBackfill>({ id: schemaVersion, after: base64Key, entries: count });

const schemaChangeRule = record<StoredSchemaChange>({
  runner: count,
  fenced: schemaVersion,
  filling: optional(backfillRule),
});

/** The catalog of a collection that never had an index. */
export const emptyCatalog: IndexCatalog = { generation: '0', indexes: [], dropped: [], failures: [] };

const unbegunChange: StoredSchemaChange = { runner: 0, fenced: '0' };

/** A catalog as it is stored. @throws {Error} for a catalog that breaks a rule, since it would be read as one without indexes. */
export function encodeCatalog(catalog: IndexCatalog): Uint8Array {
  const { dropped, failures, generation, indexes, retired } = catalogRule(catalog);
  const stored = { format: catalogFormat, generation, indexes: indexes.map(asStored), dropped, failures };
  return storedValue(JSON.stringify(retired?.length ? { ...stored, retired } : stored), undefined);
}

/** The catalog in a stored value. A value that breaks a rule lists no index. */
export function decodeCatalog(value: Uint8Array | undefined): IndexCatalog {
  if (value === undefined) return emptyCatalog;
  const stored = orElse<StoredCatalog | undefined>(catalogRule, undefined)(parsed(value, maxCatalogBytes));
  if (stored === undefined) return emptyCatalog;
  const { dropped, failures, generation, indexes, schemaVersion = generation } = stored;
  const retired = stored.retired?.filter(({ id }) => dropped.includes(id));
  return { generation: schemaVersion, indexes, dropped, failures, ...(retired?.length ? { retired } : {}) };
}

/** The format of a stored catalog. Release 0.4 names none. */
export function catalogFormatOf(value: Uint8Array): number {
  const { format } = (parsed(value, maxCatalogBytes) ?? {}) as { readonly format?: unknown };
  return typeof format === 'number' ? format : 1;
}

/** Whether release 0.9 must neither look an index up nor build it. */
export function isHiddenFromFormer(index: StoredIndex): boolean {
  return hasCurrentRows(index) && (!index.isReady || index.differsFromFormer === true);
}

/** Whether an index is being built to take the place of one with earlier rows. Users do not see it. */
export function isRebuild({ isReady, replaces }: StoredIndex): boolean {
  return !isReady && replaces !== undefined;
}

/** A collection's schema change as it is stored. */
export function encodeSchemaChange(collection: string, change: SchemaChange): Uint8Array {
  const { backfill, enforcedVersion, runner } = change;
  const filling = backfill && {
    id: backfill.indexId,
    after: Buffer.concat([collectionPrefix(collection), backfill.after]).toString('base64'),
    entries: backfill.entries,
  };
  const stored: StoredSchemaChange = { runner, fenced: enforcedVersion, filling };
  return storedValue(JSON.stringify(stored), undefined);
}

/** A collection's schema change in a stored value. A value that breaks a rule makes the work begin anew, which is always safe. */
export function decodeSchemaChange(collection: string, value: Uint8Array): SchemaChange {
  const { fenced, filling, runner } = orElse(schemaChangeRule, unbegunChange)(parsed(value, maxSchemaChangeBytes));
  return { runner, enforcedVersion: fenced, backfill: filling && backfillOf(collection, filling) };
}

/** The collection whose schema change is stored under a key; `undefined` if no collection can have the name in the key. */
export function collectionOfSchemaChange(key: Uint8Array): string | undefined {
  const name = Buffer.from(key.subarray(indexJobsPrefix.length)).toString();
  const isName = name !== '' && [...name].length <= maxCollectionNameLength;
  return isName && compareKeys(indexJobKey(name), key) === 0 ? name : undefined;
}

/** The field that a store's `invalidRequest` names when a write keeps other indexes than its collection has. */
export const mismatchField = 'index_generation';

/** The refusal of such a write. Clients of earlier versions give up at once, and show its message. */
export function indexMismatch(collection: string): Pick<errorpb.Error, 'invalidRequest' | 'message'> {
  const message = `collection ${JSON.stringify(collection)} has indexes, which this version of the client cannot keep; upgrade the client`;
  return { message, invalidRequest: { field: mismatchField, reason: collection } };
}

/** A client of release 0.9 keeps the rows of a hidden index like any others, as far as stores let it. It finds no trait left to note. */
function asStored(index: StoredIndex): object {
  if (!isHiddenFromFormer(index)) return index;
  const { id, isReady, keys, kind, on, unique } = index;
  const note = isReady ? 'needs release 0.10' : 'being built by release 0.10';
  const name = `${index.name.slice(0, catalogLimits.nameLength - note.length - 3)} (${note})`;
  return { id, name, on, unique, kind, isReady: true, keys, hasMovedRows: true, hidden: index };
}

/** `undefined` for a cursor outside the collection. */
function backfillOf(collection: string, { after, entries, id }: StoredBackfill): Backfill | undefined {
  const prefix = collectionPrefix(collection);
  const key = Buffer.from(after, 'base64');
  if (compareKeys(key.subarray(0, prefix.length), prefix) !== 0) return undefined;
  return { indexId: id, after: key.subarray(prefix.length), entries };
}

/** `undefined` for what is no JSON. A record that expires counts as none, since a leader's memory would not notice its end. */
function parsed(value: Uint8Array, maxBytes: number): unknown {
  if (value.length > maxBytes || expiryOf(value) !== undefined) return undefined;
  try {
    return JSON.parse(Buffer.from(contentOf(value)).toString());
  } catch {
    return undefined;
  }
}
