import {
  DamageError,
  DamageList,
  dataRanges,
  describeDamage,
  type Engine,
  type Integrity,
  type KeyRange,
} from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import type { Logger, Runtime } from '@flotilla/runtime';
import type { StoreMetrics } from '../metrics.ts';
import type { RegionTaskResult } from '../region-worker/message.ts';

type Replaced = Extract<RegionTaskResult, { type: 'applied' | 'destroyed' }>;

/** The dependencies of {@link StoreDamage}. */
export interface StoreDamageOptions {
  readonly kvEngine: Engine;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: StoreMetrics;
  readonly scrubBytesPerSecond: number;
  readonly regionOf: (regionId: number) => metapb.Region | undefined;
  /** Called when damage is found while the store runs. */
  readonly onFound: () => void;
  /** Receives what `screen` passes on. */
  readonly onResult: (result: RegionTaskResult) => void;
}

/** What a store knows of the damage in its kv database, by region. */
export class StoreDamage {
  readonly #options: StoreDamageOptions;
  readonly #integrity: Integrity | undefined;
  /** What `affects` has answered since the list of damage was `#answeredFor`. */
  #answers = new WeakMap<metapb.Region, boolean>();
  #answeredFor: unknown;
  #stopListening: (() => void) | undefined;

  constructor(options: StoreDamageOptions) {
    this.#options = options;
    this.#integrity = options.kvEngine.integrity;
  }

  /** Whether a repair would count now. See `Integrity.needsReopening`. */
  get isRepairable(): boolean {
    return this.#integrity?.needsReopening === false;
  }

  get stats(): { readonly damagedRanges: number; readonly scrubbedBytes: number; readonly scrubPasses: number } {
    const { damage = [], stats = { scrubbedBytes: 0, scrubPasses: 0 } } = this.#integrity ?? {};
    return { damagedRanges: damage.length, ...stats };
  }

  /** Logs the damage that is known and all that is found from now on, and starts the scrub. */
  start(): void {
    const { logger, onFound, runtime, scrubBytesPerSecond } = this.#options;
    const integrity = this.#integrity;
    if (integrity === undefined) return;
    for (const damage of integrity.damage) logger.error(describeDamage(damage));
    this.#stopListening = integrity.onDamage((damage) => {
      logger.error(describeDamage(damage));
      onFound();
    });
    integrity.scrub({ runtime, bytesPerSecond: scrubBytesPerSecond });
  }

  stop(): void {
    this.#stopListening?.();
  }

  /** Whether some of a region's data are damaged. */
  affects(region: metapb.Region): boolean {
    const damage = this.#integrity?.damage;
    if (damage === undefined || damage.length === 0 || region.peers.length === 0) return false;
    if (damage !== this.#answeredFor) [this.#answers, this.#answeredFor] = [new WeakMap(), damage];
    return this.#answers.getOrInsertComputed(region, () => this.#overlaps(dataRanges(region.startKey, region.endKey)));
  }

  /**
   * Passes a result of the region worker on. A snapshot passes only when the files from which it was read have been verified afterwards.
   * Data that have been replaced or deleted are no longer damaged.
   */
  screen(result: RegionTaskResult): void {
    const { logger, onResult } = this.#options;
    const work = this.#integrity && this.#workFor(result, this.#integrity);
    if (work === undefined) {
      onResult(result);
      return;
    }
    work.then(
      () => onResult(result),
      (error: Error) => {
        const { regionId } = result;
        if (!(error instanceof DamageError)) logger.warn("a region's files could not be verified", { regionId, error });
        if (result.type !== 'generated') onResult(result);
        else onResult({ type: 'failed', regionId, task: 'generate', code: 'notVerified', message: error.message });
      },
    );
  }

  #workFor(result: RegionTaskResult, integrity: Integrity): Promise<void> | undefined {
    if (result.type === 'generated') return integrity.verify(dataRanges(result.region.startKey, result.region.endKey));
    if (result.type === 'applied' || result.type === 'destroyed') {
      return integrity.damage.length === 0 ? undefined : this.#noteReplaced(integrity, result);
    }
    if (result.type !== 'failed' || result.code !== 'engineCorrupted') return undefined;
    const region = this.#options.regionOf(result.regionId);
    return region && this.#findDamage(region);
  }

  async #noteReplaced(integrity: Integrity, result: Replaced): Promise<void> {
    const { kvEngine, logger, metrics } = this.#options;
    const ranges = dataRanges(result.startKey, result.endKey);
    if (!this.isRepairable || !this.#overlaps(ranges)) return;
    await kvEngine.write(kvEngine.batch(), { sync: true });
    await integrity.repaired(ranges);
    if (result.type !== 'applied') return;
    metrics.replicasRebuilt += 1;
    logger.warn('the damaged replica has been rebuilt from a healthy one', { regionId: result.regionId });
  }

  #overlaps(ranges: readonly KeyRange[]): boolean {
    return new DamageList(this.#integrity?.damage).within(ranges).length > 0;
  }

  /** The worker's thread cannot record the damage that it has met. This thread's engine does, when it reads the same data. */
  async #findDamage({ startKey, endKey }: metapb.Region): Promise<void> {
    for (const range of dataRanges(startKey, endKey)) {
      for await (const _ of this.#options.kvEngine.iterate(range));
    }
  }
}
