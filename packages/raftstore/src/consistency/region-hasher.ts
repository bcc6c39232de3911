import { DamageError, dataRanges, type Engine } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import type { Logger, Runtime } from '@flotilla/runtime';
import { defaultConsistencyRates, type RaftStoreConfig } from '../config.ts';
import type { StoreMetrics } from '../metrics.ts';
import { checkKeptBytes, HashOvertakenError, HashPace } from './hash-pace.ts';
import { hashRegion } from './region-hash.ts';
import { beginSinglePass, type HashedData } from './single-pass.ts';

/** What hashing needs of a store. */
export interface RegionHasherOptions {
  readonly config: RaftStoreConfig;
  readonly kvEngine: Engine;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
  readonly metrics: StoreMetrics;
}

interface Job {
  readonly region: metapb.Region;
  readonly isBackground: boolean;
  readonly isLarge: boolean;
  readonly controller: AbortController;
}

/**
 * Hashes the regions of a store, a few at a time. Background hashes keep to the store's rate; a hash that somebody waits for does not.
 *
 * Only the apply worker knows when the database is exactly at an entry, so hashing runs in its thread, about a megabyte at a time,
 * between reads that LevelDB does in other threads.
 */
export class RegionHasher {
  readonly #options: RegionHasherOptions;
  readonly #pace: HashPace;
  /** The hashes under way that are still wanted, by region id. */
  readonly #jobs = new Map<number, Job>();
  /** Each resolves when its engine snapshot is closed. */
  readonly #running = new Set<Promise<unknown>>();

  constructor(options: RegionHasherOptions) {
    const { consistencyCheckBytesPerSecond = defaultConsistencyRates.consistencyCheckBytesPerSecond } = options.config;
    this.#options = options;
    this.#pace = new HashPace(options.runtime, consistencyCheckBytesPerSecond);
  }

  /** Whether nothing is being hashed, and the rate allows more. */
  get isIdle(): boolean {
    return this.#jobs.size === 0 && this.#pace.isPaid;
  }

  /** Hashes the region as the database holds it at this call. Resolves with `undefined` if that fails or is given up. */
  hash(region: metapb.Region, isBackground: boolean, isLarge: boolean): Promise<Uint8Array | undefined> {
    this.cancel(region.id);
    if (!this.#makeRoom(isBackground)) {
      this.#skip(region, isBackground, 'the store hashes too much already');
      return Promise.resolve(undefined);
    }
    const job = { region, isBackground, isLarge, controller: new AbortController() };
    this.#jobs.set(region.id, job);
    const running = this.#run(job).finally(() => this.#running.delete(running));
    this.#running.add(running);
    return running;
  }

  cancel(regionId: number): void {
    this.#jobs.get(regionId)?.controller.abort();
    this.#jobs.delete(regionId);
  }

  /** Gives up what is under way, and lets go of the database. */
  async close(): Promise<void> {
    for (const regionId of [...this.#jobs.keys()]) this.cancel(regionId);
    await Promise.all(this.#running);
  }

  /** A background hash gives way to one that somebody waits for. */
  #makeRoom(isBackground: boolean): boolean {
    if (isBackground && this.#pace.isOverdrawn) return false;
    if (this.#jobs.size < this.#options.config.maxConsistencyChecks) return true;
    const yielding = isBackground ? undefined : [...this.#jobs.values()].findLast((job) => job.isBackground);
    if (yielding === undefined) return false;
    this.cancel(yielding.region.id);
    this.#skip(yielding.region, true, 'another hash is more urgent');
    return true;
  }

  async #run(job: Job): Promise<Uint8Array | undefined> {
    const { kvEngine, logger, metrics } = this.#options;
    const { region } = job;
    let snapshot: HashedData | undefined;
    try {
      const ranges = dataRanges(region.startKey, region.endKey);
      snapshot = job.isLarge ? beginSinglePass(kvEngine, ranges) : kvEngine.snapshot(ranges);
      const hash = await this.#read(job, snapshot);
      metrics.consistencyChecks += 1;
      return hash;
    } catch (error) {
      if (!job.controller.signal.aborted) this.#noteFailure(job, error);
      return undefined;
    } finally {
      if (this.#jobs.get(region.id) === job) this.#jobs.delete(region.id);
      await snapshot?.close().catch((error: unknown) => logger.warn('a snapshot could not be closed', { error }));
    }
  }

  async #read({ controller, isBackground, region }: Job, snapshot: HashedData): Promise<Uint8Array> {
    const { signal } = controller;
    const hash = await hashRegion(snapshot, region, signal, async (pairs) => {
      if (isBackground) await this.#pace.pay(pairs, snapshot, signal);
      checkKeptBytes(snapshot);
    });
    signal.throwIfAborted();
    return hash;
  }

  #noteFailure({ isBackground, region }: Job, error: unknown): void {
    const { logger } = this.#options;
    if (error instanceof HashOvertakenError) this.#skip(region, isBackground, error.message);
    else if (error instanceof DamageError) logger.info('a damaged replica is not compared', { regionId: region.id });
    else logger.warn('a region could not be hashed', { regionId: region.id, error });
  }

  /** The schedule tries a background hash again, so that only the other kind is worth a warning. */
  #skip(region: metapb.Region, isBackground: boolean, reason: string): void {
    const { logger, metrics } = this.#options;
    metrics.consistencyChecksSkipped += 1;
    logger[isBackground ? 'debug' : 'warn']('a consistency check was left out', { regionId: region.id, reason });
  }
}
