import type { WriteBatch } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import type { Logger } from '@flotilla/runtime';
import { defaultSchedulers, type SchedulerDefinition } from '../balance/scheduler-definition.ts';
import { decodeJson, decodeNumber, encodeJson, layoutKeys, storeAttributesRange } from '../data-layout.ts';
import type { DurableWriter } from '../durable-writer.ts';
import type { StateReader } from '../state-storage.ts';
import { changeSettings, isSettingName, type PlacementSettings, type SettingName } from './placement-settings.ts';
import {
  changeAttributes,
  defaultStoreAttributes,
  type NamespaceRange,
  type StoreAttributes,
} from './store-attributes.ts';

/** A scheduler that exists, as it is kept. */
export interface KeptScheduler extends SchedulerDefinition {
  readonly isPaused?: boolean;
}

/**
 * Persists settings, schedulers and store attributes. Each change is one synced batch, and memory is updated after it, so
 * replaying the batches in order gives the same state. Changes must not overlap.
 */
export class PlacementStore {
  readonly #writer: DurableWriter;
  readonly #logger: Logger;
  #configured: PlacementSettings;
  readonly #attributes = new Map<number, StoreAttributes>();
  #changed: Partial<Record<SettingName, unknown>> = {};
  #settings: PlacementSettings;
  #schedulers: readonly KeptScheduler[];
  #namespaces: readonly NamespaceRange[] = [];

  /** `configured` and `schedulers` are the defaults for everything that an administrator has not set. */
  constructor(
    writer: DurableWriter,
    logger: Logger,
    configured: PlacementSettings,
    schedulers: readonly SchedulerDefinition[] = defaultSchedulers,
  ) {
    this.#schedulers = schedulers;
    this.#writer = writer;
    this.#logger = logger;
    this.#configured = configured;
    this.#settings = configured;
  }

  /** @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
  async load(reader: StateReader): Promise<void> {
    const read = async (key: Uint8Array, what: string) => decodeJson(await reader.get(key), what);
    this.#schedulers = ((await read(layoutKeys.schedulers, 'the schedulers')) ?? this.#schedulers) as KeptScheduler[];
    this.#namespaces = ((await read(layoutKeys.namespaces, 'the namespaces')) ?? []) as NamespaceRange[];
    const changed = ((await read(layoutKeys.settings, 'the settings')) ?? {}) as Record<string, unknown>;
    for (const name of Object.keys(changed)) {
      if (isSettingName(name)) continue;
      this.#logger.warn('a setting of another version is left out', { name });
      delete changed[name];
    }
    this.#changed = changed;
    this.#settings = changeSettings(this.#configured, changed);
    for await (const pairs of reader.iterate(storeAttributesRange)) {
      for (const { key, value } of pairs) {
        const attributes = decodeJson(value, 'what was said of a store') as StoreAttributes;
        this.#attributes.set(decodeNumber(key.subarray(1), 'the id of a store'), attributes);
      }
    }
  }

  get settings(): PlacementSettings {
    return this.#settings;
  }

  get schedulers(): readonly KeptScheduler[] {
    return this.#schedulers;
  }

  get namespaces(): readonly NamespaceRange[] {
    return this.#namespaces;
  }

  attributesOf(storeId: number): StoreAttributes {
    return this.#attributes.get(storeId) ?? defaultStoreAttributes;
  }

  /** The number of replicas stands in the record of the cluster, which others write too; the settings follow it. */
  followCluster({ maxPeerCount: maxReplicas }: metapb.Cluster): void {
    this.#configured = Object.freeze({ ...this.#configured, maxReplicas });
    this.#settings = Object.freeze({ ...this.#settings, maxReplicas });
  }

  /**
   * Changes settings. The writes of `alsoWrite` go into the same batch.
   *
   * @throws {SchedulerError} with code `invalidArgument` that names everything wrong with them.
   */
  async changeSettings(
    { maxReplicas, ...changes }: Readonly<Record<string, unknown>>,
    alsoWrite: (batch: WriteBatch) => void,
  ): Promise<void> {
    const changed = { ...this.#changed, ...changes };
    const settings = changeSettings(this.#settings, maxReplicas === undefined ? changes : { maxReplicas, ...changes });
    await this.#writer.write((batch) => {
      batch.put(layoutKeys.settings, encodeJson(changed));
      alsoWrite(batch);
    });
    this.#changed = changed;
    this.#settings = settings;
  }

  async changeSchedulers(schedulers: readonly KeptScheduler[]): Promise<void> {
    await this.#writer.write((batch) => batch.put(layoutKeys.schedulers, encodeJson(schedulers)));
    this.#schedulers = schedulers;
  }

  async changeNamespaces(namespaces: readonly NamespaceRange[]): Promise<void> {
    await this.#writer.write((batch) => batch.put(layoutKeys.namespaces, encodeJson(namespaces)));
    this.#namespaces = namespaces;
  }

  /** @throws {SchedulerError} with code `invalidArgument`. */
  async changeAttributes(storeId: number, changes: Partial<StoreAttributes>): Promise<StoreAttributes> {
    const attributes = changeAttributes(this.attributesOf(storeId), changes);
    await this.#writer.write((batch) => batch.put(layoutKeys.storeAttributes(storeId), encodeJson(attributes)));
    this.#attributes.set(storeId, attributes);
    return attributes;
  }
}
