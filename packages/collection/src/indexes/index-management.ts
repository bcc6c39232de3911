// Creating, listing and dropping the indexes of a collection.

import { inMilliseconds, isPlainObject } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import {
  type BuildFailure,
  catalogLimits,
  currentRowsFormat,
  hasCurrentRows,
  type IndexCatalog,
  IndexRows,
  isRebuild,
  type SchemaChange,
  type StoredIndex,
} from '@flotilla/txn-format';
import { type CollectionCallOptions, callOptions, checkOptions, invalid, shown, shownOwnKey } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { visitEntries } from '../entries/entry-ranges.ts';
import { leasePollMs } from '../lease-watch.ts';
import { bytesOfText } from '../values/value-codec.ts';
import { ConfinedCollection, type SchemaState } from './confined-collection.ts';
import type { EnsureIndexesOptions, IndexDeclarations } from './declared-indexes.ts';
import { DuplicateError } from './duplicate-error.ts';
import type { IndexInfo, IndexOptions, IndexProgress, IndexWorkOptions } from './index-calls.ts';
import { definitionIn, infoOfDefinition, isSameDefinition, omissionWarnings, optionsText } from './index-definition.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { newIndexOf, rebuildFailureOf } from './index-rebuild.ts';
import { allowsCurrentRows } from './rebuild-sweep.ts';
import { type AdvanceOptions, SchemaChangeRunner, without } from './schema-change.ts';

type Shape = CollectionShape<unknown, unknown>;
type Definition = Omit<StoredIndex, 'id' | 'isReady'>;

/** The names of `IndexWorkOptions`. */
export const workOptions: object = { ...callOptions, onProgress: true };

const maxNameLength = catalogLimits.nameLength;
/** The pause between looks at a schema change that another client runs. */

/** See `IndexCalls.createIndex`. */
export async function createIndex(
  deps: IndexDependencies,
  shape: Shape,
  name: string,
  given: IndexOptions,
): Promise<IndexInfo> {
  const wanted = definitionOf(shape, name, given);
  const options = inMilliseconds(given, invalid);
  const limits = { signal: options.signal, timeoutMs: options.timeoutMs };
  const work = new CallersChange(deps, shape.name, limits);
  const found = (await work.read()).catalog;
  let index = existing(found, wanted, shape);
  if (index?.isReady === true) return infoOf(shape, found, index);
  const format = (await allowsCurrentRows(deps, limits)) ? currentRowsFormat : 4;
  const report = await reporterOf(deps, shape, options);
  await work.runner.editCatalog((catalog, schemaVersion) => {
    index = existing(catalog, wanted, shape);
    if (index !== undefined) return undefined;
    checkRoom(catalog);
    index = newIndexOf(wanted, schemaVersion, format);
    return { ...catalog, generation: schemaVersion, indexes: [...catalog.indexes, index] };
  });
  const { id } = index as StoredIndex;
  report(0);
  const onProgress = (indexId: string, done: number): void => {
    if (indexId === id) report(done);
  };
  const catalog = await work.run((state) => {
    if (state.change?.backfill) onProgress(state.change.backfill.indexId, state.change.backfill.entries);
    return isSettled(state, id);
  }, onProgress);
  // A rebuild may have taken its place already.
  const built = catalog.indexes.find((one) => one.id === id || (one.replaces === id && one.isReady));
  if (built?.isReady !== true) throw failureOf(catalog, new IndexRows(shape.name, index as StoredIndex));
  report('all');
  return infoOf(shape, catalog, built);
}

/**
 * A copy of the option `indexes` of a collection.
 *
 * @throws {TransactionError} with code `invalidArgument` that names the index.
 */
export function checkedDeclarations(shape: Shape, indexes: unknown): IndexDeclarations {
  if (!isPlainObject(indexes) || Object.keys(indexes).length > catalogLimits.indexes) {
    const wanted = `an object of up to ${catalogLimits.indexes} indexes by their names, such as { email: { on: 'email' } }`;
    throw invalid(`indexes: expected ${wanted}; got ${shown(indexes)}`);
  }
  for (const [name, declaration] of Object.entries(indexes)) {
    try {
      if (!isPlainObject(declaration)) throw invalid(`expected { on, unique, where }, got ${shown(declaration)}`);
      checkOptions('index', declaration, { on: true, unique: true, where: true });
      definitionOf(shape, name, declaration as unknown as IndexOptions);
    } catch (error) {
      throw error instanceof TransactionError ? invalid(`indexes: ${shown(name)}: ${error.message}`) : error;
    }
  }
  return structuredClone(indexes) as IndexDeclarations;
}

/** See `EnsureCall.ensureIndexes`. */
export async function ensureIndexes(
  deps: IndexDependencies,
  shape: Shape,
  declared: IndexDeclarations | undefined,
  given: EnsureIndexesOptions = {},
): Promise<IndexInfo[]> {
  const options = checkOptions('ensureIndexes', given, workOptions);
  const { onProgress, signal, timeoutMs } = options;
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw invalid(`onProgress: must be a function, got ${shown(onProgress)}`);
  if (declared === undefined)
    throw invalid(`ensureIndexes: collection ${shown(shape.name)} was opened without the option indexes`);
  const { catalog } = await new CallersChange(deps, shape.name, { signal, timeoutMs }).read();
  const plans = Object.entries(declared).map(([name, declaration]) => ({
    name,
    declaration,
    wanted: definitionIn(declaration),
    stored: catalog.indexes.find((one) => one.name === name),
  }));
  const differences = plans.flatMap(({ name, stored, wanted }) =>
    stored === undefined || isSameDefinition(stored, wanted)
      ? []
      : `index ${shown(name)} is declared as ${optionsText(wanted)}, but exists as ${optionsText(stored)}`,
  );
  if (differences.length > 0) {
    const advice = 'drop the stored index first, or declare the new one under another name';
    throw invalid(`ensureIndexes: in collection ${shown(shape.name)}, ${differences.join('; ')}; ${advice}`);
  }
  const infos: IndexInfo[] = [];
  for (const { declaration, name, stored } of plans) {
    const report = onProgress && ((progress: IndexProgress) => onProgress({ index: name, ...progress }));
    const work = { ...declaration, onProgress: report, signal, timeoutMs };
    infos.push(stored?.isReady ? infoOf(shape, catalog, stored) : await createIndex(deps, shape, name, work));
  }
  return infos;
}

/** See `IndexCalls.dropIndex`. */
export async function dropIndex(
  deps: IndexDependencies,
  shape: Shape,
  name: string,
  given: CollectionCallOptions = {},
): Promise<boolean> {
  const options = checkOptions('dropIndex', given, callOptions);
  checkIndexName(name);
  const work = new CallersChange(deps, shape.name, options);
  let id: string | undefined;
  await work.runner.editCatalog((catalog, schemaVersion) => {
    // A rebuild has the name of its index, and comes behind it.
    const named = catalog.indexes.filter((one) => one.name === name);
    id = named[0]?.id;
    return id === undefined ? undefined : named.reduce((rest, one) => without(rest, one, schemaVersion), catalog);
  });
  if (id !== undefined) await work.run((state) => isSettled(state, id as string));
  return id !== undefined;
}

/** See `IndexCalls.indexes`. */
export async function listIndexes(
  deps: IndexDependencies,
  shape: Shape,
  given: CollectionCallOptions = {},
): Promise<IndexInfo[]> {
  const options = checkOptions('indexes', given, callOptions);
  const { catalog, change } = await new CallersChange(deps, shape.name, options).read();
  return catalog.indexes.filter((index) => !isRebuild(index)).map((index) => infoOf(shape, catalog, index, change));
}

/** Makes the function that tells a caller of progress. The entries are counted only for a caller who wants to hear of it. */
export async function reporterOf(
  deps: IndexDependencies,
  shape: Shape,
  { onProgress, signal, timeoutMs }: IndexWorkOptions,
): Promise<(done: number | 'all') => void> {
  if (onProgress === undefined) return () => {};
  if (typeof onProgress !== 'function') throw invalid(`onProgress: must be a function, got ${shown(onProgress)}`);
  let last: IndexProgress = {
    done: -1,
    total: await visitEntries(deps, shape.storedRange({}), false, { signal, timeoutMs }),
  };
  return (count) => {
    const done = count === 'all' ? last.total : count;
    if (done <= last.done) return;
    last = { done, total: Math.max(done, last.total) };
    onProgress(last);
  };
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkIndexName(name: string): void {
  if (typeof name !== 'string' || name === '' || name.length > maxNameLength) {
    throw invalid(`name: an index's name has 1 to ${maxNameLength} characters, got ${shown(name)}`);
  }
  bytesOfText('name', name);
}

/** A schema change as its caller follows it. The client learns of the collection's indexes on the way. */
class CallersChange {
  readonly runner: SchemaChangeRunner;
  readonly #deps: IndexDependencies;
  readonly #collection: ConfinedCollection;
  readonly #signal: AbortSignal | undefined;

  /** `options` limit each step. */
  constructor(deps: IndexDependencies, name: string, options: CollectionCallOptions) {
    this.#deps = deps;
    this.#collection = new ConfinedCollection(deps, name, options);
    this.#signal = options.signal;
    this.runner = new SchemaChangeRunner(this.#collection, deps.runtime, deps.config.scanPagePairs);
  }

  async read(): Promise<SchemaState> {
    const state = await this.#collection.readState();
    this.#deps.indexes.note(this.#collection.name, state.catalog);
    return state;
  }

  /** Takes steps, or waits for the runner that does, until `isEnough` says so or no work is left. Resolves with the catalog then. */
  async run(
    isEnough: (state: SchemaState) => boolean,
    onProgress?: AdvanceOptions['onProgress'],
  ): Promise<IndexCatalog> {
    while (true) {
      const state = await this.read();
      if (isEnough(state) || state.change === undefined) return state.catalog;
      if (await this.runner.advance(state, { onProgress })) continue;
      // The next read tells of an abort.
      await this.#deps.runtime.timers.sleep(leasePollMs, this.#signal).catch(() => {});
    }
  }
}

/** @throws {TransactionError} with code `invalidArgument` if the catalog cannot take another index. */
function checkRoom({ dropped, indexes }: IndexCatalog): void {
  if (indexes.filter((index) => !isRebuild(index)).length >= catalogLimits.indexes)
    throw invalid(`createIndex: a collection has up to ${catalogLimits.indexes} indexes`);
  if (indexes.length + dropped.length >= catalogLimits.ids)
    throw invalid(`createIndex: the rows of ${dropped.length} dropped indexes are not removed yet; try again later`);
}

function definitionOf(shape: Shape, name: string, given: IndexOptions): Definition {
  checkIndexName(name);
  const options = checkOptions('createIndex', given, { ...workOptions, on: true, unique: true, where: true });
  const definition = definitionIn(options ?? {});
  if (shape.hasOwnCodec) {
    const reason = 'every program that writes the collection has to read the fields, and only this one has the codec';
    throw invalid(`createIndex: an index needs JSON or structured values, because ${reason}`);
  }
  if (shape.keyKind !== 'tuple' && definition.kind?.fields.some(({ keyPart }) => keyPart !== undefined) === true)
    throw invalid("on: keyPart needs a collection with keys: 'tuple'");
  return { name, ...definition, keys: shape.keyKind };
}

/** @throws {TransactionError} with code `invalidArgument` if the index of that name is another one. */
function existing({ indexes }: IndexCatalog, wanted: Definition, shape: Shape): StoredIndex | undefined {
  const index = indexes.find(({ name }) => name === wanted.name);
  if (index === undefined || isSameDefinition(index, wanted)) return index;
  const place = `index ${shown(index.name)} of collection ${shown(shape.name)}`;
  throw invalid(`createIndex: ${place} exists as ${optionsText(index)}; drop it first, or choose another name`);
}

/** Whether an index is ready, or gone with all its rows that are not left to the garbage collection. */
function isSettled({ catalog }: SchemaState, id: string): boolean {
  const isRetired = catalog.retired?.some((one) => one.id === id && one.since !== undefined) === true;
  return catalog.indexes.find((index) => index.id === id)?.isReady ?? (isRetired || !catalog.dropped.includes(id));
}

function failureOf({ failures }: IndexCatalog, rows: IndexRows): TransactionError {
  const { id, name } = rows.index;
  const failure = failures.find((one) => one.id === id);
  if (failure === undefined)
    return new TransactionError('cancelled', `index ${shown(name)} was dropped during its build`);
  if (failure.keys === undefined) return invalid(failure.message);
  const [first, second] = failure.keys;
  const error = new DuplicateError(rows, [Buffer.from(first, 'base64'), Buffer.from(second, 'base64')]);
  error.message = `${error.message}; the index was not created`;
  return error;
}

/** Why an index still has the rows of an earlier release, and what to do. */
function rebuildWarning(shape: Shape, index: StoredIndex, { keys, message }: BuildFailure): string {
  const place = `Index ${shown(index.name)} of collection ${shown(shape.name)} keeps the rules of an earlier release`;
  if (keys === undefined)
    return `${place}, because its rebuild has failed: ${message}. Mend that, drop the index, and create it again.`;
  const stored = [Buffer.from(keys[0], 'base64'), Buffer.from(keys[1], 'base64')] as const;
  const both = new DuplicateError(new IndexRows(shape.name, index), stored).keys.map(shownOwnKey).join(' and ');
  return `${place}, because it is unique, and the keys ${both} have fields that are now equal, as two spellings of one time are, or 5 and 5n. Change or delete one of them, and the index is rebuilt.`;
}

function infoOf(shape: Shape, catalog: IndexCatalog, index: StoredIndex, change?: SchemaChange): IndexInfo {
  const { arrayFields = [], id, isReady, name } = index;
  const failure = rebuildFailureOf(catalog, index);
  const warnings = omissionWarnings(shape.name, index, arrayFields);
  if (failure !== undefined) warnings.push(rebuildWarning(shape, index, failure));
  const info = { name, ...infoOfDefinition(index), ...(warnings.length > 0 && { warnings }) };
  if (isReady) return { ...info, state: 'ready', ...(!hasCurrentRows(index) && { needsRebuild: true }) };
  return { ...info, state: 'building', done: change?.backfill?.indexId === id ? change.backfill.entries : 0 };
}
