import { inspect } from 'node:util';
import { type Clock, isSetToUndefined } from '@flotilla/runtime';
import { isBackendError } from '../backend/backend-error.ts';
import type { CallOptions, CoordinationBackend } from '../backend/coordination-backend.ts';
import type { KeyRange, KeyValue } from '../backend/key-value.ts';
import { stepOptions } from '../backend/step-options.ts';
import type { RangeRequest } from '../backend/transaction.ts';
import { optionCheck, ValidationError, withCoordinationErrors } from '../coordination-error.ts';
import { type ConfigCenterConfig, resolveConfigCenterConfig } from './config.ts';
import { type ConfigDiff, diffVersions } from './config-diff.ts';
import { ConfigLayout } from './config-layout.ts';
import type { ConfigCallOptions, ConfigSetOptions, ConfigWriteOptions } from './config-options.ts';
import { ConfigRecords, safeValueBytes, type WriteNote } from './config-record.ts';
import { type ConfigSchema, type ConfigSchemaRule, ConfigSchemas, checkSchema } from './config-schema.ts';
import type { ConfigValue, ConfigVersion } from './config-value.ts';
import { BackendConfigWatch, type ConfigWatch, type ConfigWatchOptions } from './config-watch.ts';
import { type ConfigWrite, operationsPerWrite, type WriteContext, writeConfig } from './config-write.ts';
import { TypedConfig } from './typed-config.ts';
import { type EncryptionKey, ValueCipher } from './value-cipher.ts';
import { changeItems, valueItems } from './watch-items.ts';

/** One write of a transaction. */
export type ConfigOperation = { readonly key: string; readonly version?: bigint | undefined } & (
  | {
      readonly type: 'set';
      readonly value: string;
      readonly metadata?: Readonly<Record<string, string>> | undefined;
    }
  | { readonly type: 'delete' }
);

/** The dependencies of a configuration centre. */
export interface ConfigCenterOptions {
  /** Stays open when nobody uses the configuration centre any more. */
  readonly backend: CoordinationBackend;
  readonly clock: Clock;
  readonly config?: Partial<ConfigCenterConfig> | undefined;
  /** Schemas that values have to fit; more can be added with `addSchema`. */
  readonly schemas?: readonly ConfigSchemaRule[] | undefined;
  /** Encrypts values at rest: the first key encrypts, any decrypts. */
  readonly encryptionKeys?: readonly EncryptionKey[] | undefined;
  /** Called before each write, and refuses it by throwing. */
  readonly checkWrite?: (() => void) | undefined;
}

/** The most writes of one transaction: with their operations they fit into the 128 of a backend's transaction. */
export const maxConfigOperations = Math.floor(128 / operationsPerWrite);

interface Parts extends WriteContext {
  readonly clock: Clock;
  readonly schemas: ConfigSchemas;
  readonly checkWrite: ConfigCenterOptions['checkWrite'];
}

const call = { signal: true, timeoutMs: true } as const;
const noted = { ...call, author: true, comment: true } as const;
const setting = { ...noted, version: true, metadata: true } as const;
const watching = { fromVersion: true, initial: true, signal: true } as const;
const watchAdvice = { forFunction: 'A watch calls no function: read its changes with for await.' };
const checkOptionsOf = {
  operation: optionCheck<Extract<ConfigOperation, { type: 'set' }>>('config.transact: operation', {
    type: true,
    key: true,
    value: true,
    version: true,
    metadata: true,
  }),
  rule: optionCheck<ConfigSchemaRule>('config.addSchema', { key: true, prefix: true, schema: true, format: true }),
  get: optionCheck<ConfigCallOptions>('config.get', call),
  list: optionCheck<ConfigCallOptions>('config.list', call),
  getVersion: optionCheck<ConfigCallOptions>('config.getVersion', call),
  getHistory: optionCheck<ConfigCallOptions>('config.getHistory', call),
  getHistoryVersion: optionCheck<ConfigCallOptions>('config.getHistoryVersion', call),
  diff: optionCheck<ConfigCallOptions>('config.diff', call),
  set: optionCheck<ConfigSetOptions>('config.set', setting),
  rollback: optionCheck<ConfigSetOptions>('config.rollback', setting),
  delete: optionCheck<ConfigWriteOptions>('config.delete', { ...noted, version: true }),
  transact: optionCheck<ConfigCallOptions & WriteNote>('config.transact', noted),
  watch: optionCheck<ConfigWatchOptions>('config.watch', watching, watchAdvice),
  watchPrefix: optionCheck<ConfigWatchOptions>('config.watchPrefix', watching, watchAdvice),
};

/** With `version: found?.version`, all concurrent writers of an absent key would succeed. */
function checkedCondition<Options extends object>(options: Options): Options {
  if (!isSetToUndefined(options, 'version')) return options;
  const advice = 'write found?.version ?? 0n for a key that may be absent, or leave version out';
  throw new ValidationError(`version: is undefined, and would let the write succeed whatever the key holds; ${advice}`);
}

/**
 * Values by key, with versions, history and streams of changes, over any backend.
 *
 * A version is the revision of the write, so that it rises over all keys together; a compare-and-set is one transaction. Every
 * method rejects with a `CoordinationError`, and only `outcomeUnknown` leaves open whether something changed.
 */
export class ConfigCenter {
  readonly #parts: Parts;
  readonly #namespace: string;

  private constructor(parts: Parts, namespace: string) {
    this.#parts = parts;
    this.#namespace = namespace;
  }

  /** @throws {ConfigCenterConfigError} with code `invalidConfig`; {ValidationError} for invalid encryption keys. */
  static open(options: ConfigCenterOptions): ConfigCenter {
    const { backend, checkWrite, clock, encryptionKeys } = options;
    const config = resolveConfigCenterConfig(options.config);
    const schemas = new ConfigSchemas();
    for (const rule of options.schemas ?? []) schemas.add(rule);
    const records = new ConfigRecords(encryptionKeys === undefined ? undefined : new ValueCipher(encryptionKeys));
    const layout = new ConfigLayout(config.keyPrefix);
    const now = (): Date => new Date(clock.wallMs());
    return new ConfigCenter({ backend, checkWrite, clock, config, layout, records, schemas, now }, '');
  }

  /** A view of the keys that begin with `name/`, which are named without it. */
  namespace(name: string): ConfigCenter {
    checkText('namespace', name);
    return new ConfigCenter(this.#parts, `${this.#namespace}${name}/`);
  }

  /** Adds a schema that later writes are checked against, if `enableValidation` is set; stored values are not checked. */
  addSchema(rule: ConfigSchemaRule): void {
    checkOptionsOf.rule(rule);
    const inside = this.#namespace;
    this.#parts.schemas.add(
      rule.key === undefined ? { ...rule, prefix: inside + rule.prefix } : { ...rule, key: inside + rule.key },
    );
  }

  /** One key with values of a type; `set` checks by this schema too. */
  typed<T>(key: string, schema: ConfigSchema<T>): TypedConfig<T> {
    checkText('key', key);
    checkSchema(schema);
    return new TypedConfig(this, key, schema, (signal) => {
      const { backend, layout } = this.#parts;
      const items = valueItems((kv) => this.#decode(kv));
      return new BackendConfigWatch(
        { backend, items },
        { key: layout.valueKey(this.#full(key)) },
        { initial: true, signal },
      );
    });
  }

  /** The value as it stands; `undefined` when there is none. @throws {ValidationError} when it cannot be decrypted. */
  async get(key: string, given: ConfigCallOptions = {}): Promise<ConfigValue | undefined> {
    const options = checkOptionsOf.get(given);
    const { backend, layout } = this.#parts;
    const { kvs } = await withCoordinationErrors(`reading ${shown(key)}`, () =>
      backend.range({ key: layout.valueKey(this.#full(key)) }, this.#steps(options)()),
    );
    return kvs[0] === undefined ? undefined : readable(this.#decode(kvs[0]));
  }

  /** All values whose keys begin with `prefix`, in key order, and the revision they were read at. Some may be `unreadable`. */
  async list(
    ...args: [] | [prefix: string, options?: ConfigCallOptions | undefined]
  ): Promise<{ readonly values: readonly ConfigValue[]; readonly version: bigint }> {
    const [prefix, given = {}] = args.length === 0 ? [''] : args;
    checkPrefix(prefix);
    const options = checkOptionsOf.list(given);
    const { backend, layout } = this.#parts;
    const { kvs, revision } = await withCoordinationErrors('listing configuration', () =>
      backend.range(layout.valueRange(this.#namespace + prefix), this.#steps(options)()),
    );
    return { values: kvs.map((kv) => this.#decode(kv)), version: revision };
  }

  /** The version of the value; 0 when there is none. */
  async getVersion(key: string, given: ConfigCallOptions = {}): Promise<bigint> {
    const options = checkOptionsOf.getVersion(given);
    const { backend, layout } = this.#parts;
    const { kvs } = await withCoordinationErrors(`reading the version of ${shown(key)}`, () =>
      backend.range({ key: layout.valueKey(this.#full(key)), keysOnly: true }, this.#steps(options)()),
    );
    return kvs[0]?.modRevision ?? 0n;
  }

  /**
   * Sets a value, as an atomic compare-and-set when `version` is given.
   *
   * @throws {VersionConflictError} with code `conflict`; {ValidationError} when a schema refuses the value, or when the
   *   stored value is encrypted and this one would not be.
   */
  async set(key: string, value: string, given: ConfigSetOptions = {}): Promise<ConfigValue> {
    const options = checkedCondition(checkOptionsOf.set(given));
    const { version, metadata } = options;
    const [written] = await this.#transact([{ type: 'set', key, value, version, metadata }], options);
    return written as ConfigValue;
  }

  /**
   * Deletes a value; its history stays. Resolves with whether there was one.
   *
   * @throws {VersionConflictError} with code `conflict`.
   */
  async delete(key: string, given: ConfigWriteOptions = {}): Promise<boolean> {
    const options = checkedCondition(checkOptionsOf.delete(given));
    const { written } = await this.#write([{ type: 'delete', key, version: options.version }], options);
    return written[0]?.existed ?? false;
  }

  /**
   * Does all operations or none, in one revision; resolves with the values that were set, in order.
   *
   * @param operations On different keys; at most `maxConfigOperations`.
   * @throws {VersionConflictError} with code `conflict`; {ValidationError} when a schema refuses a value.
   */
  async transact(
    operations: readonly ConfigOperation[],
    given: ConfigCallOptions & WriteNote = {},
  ): Promise<readonly ConfigValue[]> {
    const options = checkOptionsOf.transact(given);
    for (const operation of operations) checkedCondition(checkOptionsOf.operation(operation));
    return this.#transact(operations, options);
  }

  async #transact(
    operations: readonly ConfigOperation[],
    options: ConfigCallOptions & WriteNote,
    next = this.#steps(options),
  ): Promise<readonly ConfigValue[]> {
    const { version, written } = await this.#write(operations, options, next);
    const { author, comment } = options;
    return operations.flatMap((operation, index) => {
      if (operation.type === 'delete') return [];
      const { createTime, updateTime } = written[index] as (typeof written)[number];
      const { key, value, metadata = {} } = operation;
      return [{ key, value, version, createTime, updateTime, author, comment, metadata }];
    });
  }

  /** The latest `limit` versions, by rising version; of a deleted key too. Empty without `enableVersioning`. */
  async getHistory(key: string, limit?: number, given: ConfigCallOptions = {}): Promise<readonly ConfigVersion[]> {
    const options = checkOptionsOf.getHistory(given);
    if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 1)) {
      throw new ValidationError(`limit: must be a whole number from 1, got ${inspect(limit)}`);
    }
    return this.#versions(key, { limit }, this.#steps(options));
  }

  /** One version of the history. @throws {ValidationError} when it is not kept, or never was. */
  async getHistoryVersion(key: string, version: bigint, given: ConfigCallOptions = {}): Promise<ConfigVersion> {
    const options = checkOptionsOf.getHistoryVersion(given);
    return this.#version(key, version, this.#steps(options));
  }

  async #version(key: string, version: bigint, next: () => CallOptions): Promise<ConfigVersion> {
    const range = { minModRevision: version, maxModRevision: version };
    const [found] = await this.#versions(key, range, next);
    if (found !== undefined) return readable(found);
    throw new ValidationError(`version: ${shown(key)} has no version ${version} in its history`);
  }

  /** The difference between two versions, in either order. @throws {ValidationError} when one is not kept. */
  async diff(key: string, from: bigint, to: bigint, given: ConfigCallOptions = {}): Promise<ConfigDiff> {
    const options = checkOptionsOf.diff(given);
    const next = this.#steps(options);
    return diffVersions(await this.#version(key, from, next), await this.#version(key, to, next));
  }

  /**
   * Sets the value of an earlier version again, as a new version whose comment says so.
   *
   * @throws {ValidationError} when the version is not kept, is a deletion, or its value fits the schema no more.
   */
  async rollback(key: string, toVersion: bigint, given: ConfigSetOptions = {}): Promise<ConfigValue> {
    const options = checkedCondition(checkOptionsOf.rollback(given));
    const next = this.#steps(options);
    const { value } = await this.#version(key, toVersion, next);
    if (value === undefined) {
      throw new ValidationError(`version: version ${toVersion} of ${shown(key)} is a deletion; delete the key instead`);
    }
    const back = `rollback to version ${toVersion}`;
    const comment = options.comment === undefined ? back : `${back}: ${options.comment}`;
    const { version, metadata, author } = options;
    const [written] = await this.#transact([{ type: 'set', key, value, version, metadata }], { author, comment }, next);
    return written as ConfigValue;
  }

  /** The changes of one key. */
  watch(key: string, given: ConfigWatchOptions = {}): ConfigWatch {
    const options = checkOptionsOf.watch(given);
    return this.#watch({ key: this.#parts.layout.valueKey(this.#full(key)) }, options);
  }

  /** The changes of all keys that begin with `prefix`; of all there are for an empty one. */
  watchPrefix(prefix: string, given: ConfigWatchOptions = {}): ConfigWatch {
    checkPrefix(prefix);
    const options = checkOptionsOf.watchPrefix(given);
    return this.#watch(this.#parts.layout.valueRange(this.#namespace + prefix), options);
  }

  #watch(range: KeyRange, options: ConfigWatchOptions): ConfigWatch {
    const { backend, now } = this.#parts;
    const items = changeItems(
      (kv) => this.#decode(kv),
      (kv) => this.#keyOf(kv),
      now,
    );
    return new BackendConfigWatch({ backend, items }, range, options);
  }

  /** A stored value, named as this view names it. */
  #decode(kv: KeyValue): ConfigValue {
    const { layout, records } = this.#parts;
    return records.decodeValue(layout.keyOfValue(kv.key), kv, this.#keyOf(kv));
  }

  #keyOf(kv: KeyValue): string {
    return this.#parts.layout.keyOfValue(kv.key).slice(this.#namespace.length);
  }

  async #versions(
    key: string,
    filter: Pick<RangeRequest, 'limit' | 'minModRevision' | 'maxModRevision'>,
    next: () => CallOptions,
  ): Promise<readonly ConfigVersion[]> {
    const { backend, layout, records } = this.#parts;
    const full = this.#full(key);
    const sort = { by: 'key', order: 'descending' } as const;
    const { kvs } = await withCoordinationErrors(`reading the history of ${shown(key)}`, () =>
      backend.range({ ...layout.versionRange(full), ...filter, sort }, next()),
    );
    return kvs.map((kv) => records.decodeVersion(full, kv, key)).reverse();
  }

  #write(operations: readonly ConfigOperation[], options: ConfigCallOptions & WriteNote, next = this.#steps(options)) {
    const { checkWrite, schemas, config } = this.#parts;
    checkWrite?.();
    if (operations.length < 1 || operations.length > maxConfigOperations) {
      throw new ValidationError(`operations: must be 1 to ${maxConfigOperations}, got ${operations.length}`);
    }
    const writes = operations.map((operation): ConfigWrite => {
      const { type, version } = operation;
      const key = this.#full(operation.key);
      if (version !== undefined && version < 0n)
        throw new ValidationError(`version: must not be negative, got ${version}`);
      if (type === 'delete') return { key, value: undefined, version };
      const { value, metadata } = operation;
      checkText('value', value);
      if (config.enableValidation) schemas.check(key, value);
      return { key, value, version, metadata };
    });
    const keys = new Set(writes.map(({ key }) => key));
    if (keys.size < writes.length) throw new ValidationError('operations: a key is written twice');
    const what = writes.length === 1 ? shown(operations[0]?.key ?? '') : `${writes.length} values`;
    return withCoordinationErrors(`writing ${what}`, async () => {
      try {
        return await writeConfig(this.#parts, writes, options, next);
      } catch (cause) {
        throw sizeComplaint(writes, cause) ?? cause;
      }
    });
  }

  /** Gives the options of each of the backend's calls, which share the time of one call. */
  #steps({ signal, timeoutMs }: ConfigCallOptions): () => CallOptions {
    return stepOptions(this.#parts.clock, { signal, timeoutMs });
  }

  #full(key: string): string {
    checkText('key', key);
    if (key === '') throw new ValidationError('key: must not be empty');
    return this.#namespace + key;
  }
}

/** Explains a backend's refusal of writes by the size of their values; `undefined` when no value is too large. */
function sizeComplaint(writes: readonly ConfigWrite[], cause: unknown): ValidationError | undefined {
  if (!isBackendError(cause, 'invalidArgument')) return undefined;
  const sizes = writes.map(({ key, value = '' }) => ({ key, bytes: Buffer.byteLength(value) }));
  const total = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
  if (total <= safeValueBytes) return undefined;
  const [largest] = sizes.sort((a, b) => b.bytes - a.bytes);
  const what = sizes.length === 1 ? 'the value has' : `with the other values written together it has`;
  return new ValidationError(
    `${shown(largest?.key ?? '')} is too large: ${what} ${total} bytes, and only up to ${safeValueBytes} are sure to fit into a write`,
    { cause },
  );
}

function readable<Found extends ConfigValue | ConfigVersion>(found: Found): Found {
  if (found.unreadable !== undefined) throw new ValidationError(found.unreadable);
  return found;
}

function shown(key: string): string {
  return `configuration ${JSON.stringify(key)}`;
}

/** Refuses text that is not well-formed Unicode, which could not be read back unchanged. */
function checkText(field: string, text: string): void {
  if (typeof text !== 'string') throw new ValidationError(`${field}: must be a text, got ${typeof text}`);
  if (/\p{Surrogate}/u.test(text)) throw new ValidationError(`${field}: is not well-formed Unicode`);
}

/** A prefix that is missing by mistake must not select everybody's values. */
function checkPrefix(prefix: unknown): asserts prefix is string {
  if (typeof prefix !== 'string')
    throw new ValidationError(`prefix: must be a string, got ${typeof prefix}; write '' for all keys`);
}
