import type { metapb } from '@flotilla/protocol';
import { type Runtime, untilAborted } from '@flotilla/runtime';
import type { RegionWithLeader, SchedulerClient } from '@flotilla/scheduler-client';
import type { RawClientConfig } from './config.ts';
import { type CachedRegion, RegionCache } from './region-cache.ts';
import { RegionReloader } from './region-reloader.ts';

/** The least time between two reloads of one region, unless calls are retried more often than that. */
const reloadIntervalMs = 250;

interface LeaderQuestion {
  readonly askedAtMs: number;
  readonly answer: Promise<metapb.Peer | undefined>;
}

/** Finds the region of a key: in the cache, else at the scheduler. A cached region that stops working is reloaded in the background. */
export class RegionDirectory {
  readonly #cache: RegionCache;
  readonly #scheduler: SchedulerClient;
  readonly #config: RawClientConfig;
  readonly #runtime: Runtime;
  /** The questions for a region's leader that are under way, or were a moment ago. */
  readonly #leaderQuestions = new WeakMap<metapb.Region, LeaderQuestion>();
  readonly #closing = new AbortController();
  /** The cluster whose regions are cached. */
  #clusterId: number;
  #lookup: Promise<void> | undefined;

  constructor(scheduler: SchedulerClient, config: RawClientConfig, runtime: Runtime) {
    this.#scheduler = scheduler;
    this.#clusterId = scheduler.clusterId;
    this.#config = config;
    this.#runtime = runtime;
    this.#cache = new RegionCache(config.maxCachedRegions, (region) => reloader.request(region));
    const reloader: RegionReloader = new RegionReloader({
      cache: this.#cache,
      scan: (key) => this.#scan(key),
      intervalMs: Math.min(reloadIntervalMs, config.retryMaxMs),
      runtime,
    });
  }

  /**
   * The known regions of the cluster that the client now belongs to. A cluster that was restored or recovered gives out the same ids
   * and versions again, for other ranges, so the regions of the former cluster are forgotten here.
   */
  get cache(): RegionCache {
    if (this.#scheduler.clusterId !== this.#clusterId) {
      this.#clusterId = this.#scheduler.clusterId;
      this.#cache.clear();
    }
    return this.#cache;
  }

  /**
   * The region that holds `key`; `undefined` when the scheduler knows none there yet.
   *
   * Callers share look-ups, one at a time, so that a cold start does not flood the scheduler; the signal ends only the
   * caller's own wait.
   *
   * @throws {SchedulerError} when the scheduler cannot be asked; the signal's reason when it aborts first.
   */
  async locate(key: Uint8Array, signal: AbortSignal): Promise<CachedRegion | undefined> {
    while (true) {
      const cached = this.cache.find(key);
      if (cached !== undefined) return cached;
      if (this.#lookup === undefined) {
        const own = this.#lookUp(key).finally(() => {
          this.#lookup = undefined;
        });
        this.#lookup = own;
        await untilAborted(own, signal);
        return this.cache.find(key);
      }
      // Another caller's look-up, whose failure is that caller's to tell: then we try ourselves.
      await untilAborted(
        this.#lookup.catch(() => {}),
        signal,
      );
    }
  }

  /** The leader of a region as the scheduler knows it now; `undefined` if the scheduler knows none, or does not answer soon. */
  leaderOf(region: metapb.Region): Promise<metapb.Peer | undefined> {
    const { clock, timers } = this.#runtime;
    const askedAtMs = clock.monotonicMs();
    const known = this.#leaderQuestions.get(region);
    if (known !== undefined && askedAtMs - known.askedAtMs < reloadIntervalMs) return known.answer;
    const answer = new Promise<metapb.Peer | undefined>((resolve) => {
      const late = new AbortController();
      const end = (found?: RegionWithLeader): void => {
        timer.cancel();
        late.abort();
        resolve(found?.leader);
      };
      const timer = timers.after(2 * reloadIntervalMs, () => end());
      timer.keepAlive?.(false);
      this.#scheduler.scanRegions(region.startKey, new Uint8Array(), 1, late.signal).then(
        ([found]) => end(found),
        () => end(),
      );
    });
    this.#leaderQuestions.set(region, { askedAtMs, answer });
    return answer;
  }

  close(): void {
    this.#closing.abort(new Error('the client was closed'));
    this.cache.clear();
  }

  async #lookUp(key: Uint8Array): Promise<void> {
    for (const { region, leader } of await this.#scan(key)) this.cache.insert(region, leader);
  }

  async #scan(key: Uint8Array): Promise<readonly RegionWithLeader[]> {
    const { regionsPerLookup } = this.#config;
    const found = await this.#scheduler.scanRegions(key, new Uint8Array(), regionsPerLookup, this.#closing.signal);
    this.#runtime.logger.debug('asked the scheduler for regions', { found: found.length });
    return found;
  }
}
