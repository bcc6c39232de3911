import { assert } from '@flotilla/runtime';
import { optionCheck, ValidationError } from '../coordination-error.ts';
import type { ConfigCallOptions, ConfigSetOptions } from './config-options.ts';
import { type ConfigSchema, parseConfigValue } from './config-schema.ts';
import type { ConfigValue } from './config-value.ts';
import { ParsingWatch, type StoredValues } from './parsing-watch.ts';

/** A value as its schema parses it. */
export interface TypedConfigValue<T> extends Omit<ConfigValue, 'value'> {
  readonly value: T;
  /** The text as it is stored. */
  readonly text: string;
}

/** The values of one key, and `undefined` while the key has none. Ends with `return`, `close` or the caller's signal. */
export interface TypedConfigWatch<T> extends AsyncIterableIterator<TypedConfigValue<T> | undefined>, AsyncDisposable {
  close(): Promise<void>;
}

/** The options of a typed watch. */
export interface TypedConfigWatchOptions {
  readonly signal?: AbortSignal | undefined;
  /** Hears of each stored value that does not fit the schema, which is then skipped. Without it, such a value ends the watch with the error. */
  readonly onInvalid?: ((error: ValidationError) => void) | undefined;
}

const checkWatchOptions = optionCheck<TypedConfigWatchOptions>(
  'config.typed().watch',
  { signal: true, onInvalid: true },
  { forFunction: 'A watch calls no function: read its values with for await.' },
);

type Follow = (signal: AbortSignal | undefined) => StoredValues;

/** Where the values are kept, as text: the configuration centre. */
export interface ConfigStore {
  get(key: string, options?: ConfigCallOptions): Promise<ConfigValue | undefined>;
  set(key: string, value: string, options?: ConfigSetOptions): Promise<ConfigValue>;
}

/** One key whose values are JSON of a type. */
export class TypedConfig<T> {
  readonly key: string;
  readonly #center: ConfigStore;
  readonly #schema: ConfigSchema<T>;
  readonly #follow: Follow | undefined;

  constructor(center: ConfigStore, key: string, schema: ConfigSchema<T>, follow?: Follow) {
    this.#center = center;
    this.key = key;
    this.#schema = schema;
    this.#follow = follow;
  }

  /** @throws {ValidationError} when what is stored does not fit the schema; {CoordinationError}. */
  async get(options?: ConfigCallOptions): Promise<TypedConfigValue<T> | undefined> {
    const found = await this.#center.get(this.key, options);
    return found === undefined ? undefined : this.#typed(found);
  }

  /** Stores `value` as JSON. @throws {ValidationError} that names each field that is wrong; otherwise as `ConfigCenter.set`. */
  async set(value: T, options?: ConfigSetOptions): Promise<TypedConfigValue<T>> {
    const text = JSON.stringify(value);
    parseConfigValue(this.key, text, { schema: this.#schema });
    return this.#typed(await this.#center.set(this.key, text, options));
  }

  /** Gives the present value, and then the value after each change, as `get` would. */
  watch(options: TypedConfigWatchOptions = {}): TypedConfigWatch<T> {
    checkWatchOptions(options);
    const { signal, onInvalid } = options;
    if (onInvalid !== undefined && typeof onInvalid !== 'function') {
      throw new ValidationError(`onInvalid must be a function, not ${typeof onInvalid}`);
    }
    assert(this.#follow !== undefined, 'a typed key comes from a configuration centre');
    return new ParsingWatch(this.#follow(signal), (found) => this.#typed(found), onInvalid);
  }

  #typed(found: ConfigValue): TypedConfigValue<T> {
    const value = parseConfigValue(this.key, found.value, { schema: this.#schema });
    return { ...found, value, text: found.value };
  }
}
