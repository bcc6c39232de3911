import type { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { RegionWithLeader } from '@flotilla/scheduler-client';
import type { RegionCache } from './region-cache.ts';

/** The dependencies of a `RegionReloader`. */
export interface RegionReloaderOptions {
  readonly cache: RegionCache;
  /** Asks the scheduler for the region that holds a key, and for some of the regions after it. */
  readonly scan: (key: Uint8Array) => Promise<readonly RegionWithLeader[]>;
  /** The least time between two reloads of one region. */
  readonly intervalMs: number;
  readonly runtime: Pick<Runtime, 'clock' | 'logger'>;
}

/**
 * Asks the scheduler again for cached regions that have stopped working, since their replicas may be on other stores by now.
 *
 * No call waits for a reload, and a region stays in the cache until the scheduler names a newer one. So the known replicas
 * are still tried while the scheduler is slow or down. The load on the scheduler is bounded: one request is under way at a time, its
 * answer counts for every region in it, and a region is reloaded at most once in `intervalMs`.
 */
export class RegionReloader {
  readonly #options: RegionReloaderOptions;
  /** The regions to reload, the oldest request first. */
  readonly #due = new Set<metapb.Region>();
  /** When the scheduler last answered, or failed to answer, about a cached region. */
  readonly #reloadedAtMs = new WeakMap<metapb.Region, number>();
  #isRunning = false;

  constructor(options: RegionReloaderOptions) {
    this.#options = options;
  }

  /** Reloads a cached region in the background, unless it was reloaded a moment ago. A call that fails again asks again. */
  request(region: metapb.Region): void {
    const { intervalMs, runtime } = this.#options;
    const reloadedAtMs = this.#reloadedAtMs.get(region);
    if (reloadedAtMs !== undefined && runtime.clock.monotonicMs() - reloadedAtMs < intervalMs) return;
    this.#due.add(region);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const { cache, runtime, scan } = this.#options;
    this.#isRunning = true;
    // The iterator of a set sees the regions that are added meanwhile, and skips those that are deleted.
    for (const region of this.#due) {
      try {
        if (cache.find(region.startKey)?.region === region) this.#take(await scan(region.startKey));
        this.#settle(region);
      } catch (error) {
        runtime.logger.debug('the scheduler could not be asked for regions; the cached ones stay in use', { error });
        for (const waiting of this.#due) this.#settle(waiting);
      }
    }
    this.#isRunning = false;
  }

  #take(found: readonly RegionWithLeader[]): void {
    const { cache } = this.#options;
    for (const { region, leader } of found) {
      cache.refresh(region, leader);
      const cached = cache.find(region.startKey);
      if (cached?.region.id === region.id) this.#settle(cached.region);
    }
  }

  #settle(region: metapb.Region): void {
    this.#due.delete(region);
    this.#reloadedAtMs.set(region, this.#options.runtime.clock.monotonicMs());
  }
}
