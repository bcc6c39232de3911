import type { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '../scheduler-client.ts';
import { type ClusterFeature, clusterVersionOf, firstVersionOf, oldestVersion } from './cluster-version.ts';
import { featureRefusal, UnsupportedFeatureError } from './lagging-stores.ts';

/** The scheduler is asked no more often in the background, however many callers want to know. */
const askEveryMs = 1_000;

/**
 * What a client or a store knows of its cluster's version, which never falls. A caller that needs a feature calls `require`, and one that
 * can do without it calls `allows`. The scheduler is asked only for features that are not known to be allowed.
 */
export class ClusterVersionTracker {
  readonly #scheduler: Pick<SchedulerClient, 'getAllStores'>;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  #version = oldestVersion;
  #asking: Promise<readonly metapb.Store[]> | undefined;
  #askedAtMs = Number.NEGATIVE_INFINITY;

  constructor(scheduler: Pick<SchedulerClient, 'getAllStores'>, runtime: Pick<Runtime, 'clock' | 'logger'>) {
    this.#scheduler = scheduler;
    this.#runtime = runtime;
  }

  /** Whether the cluster is known to allow a feature. If not, the scheduler is asked in the background, for the sake of later calls. */
  allows(feature: ClusterFeature): boolean {
    if (this.#knows(feature)) return true;
    const { clock, logger } = this.#runtime;
    if (this.#asking === undefined && clock.monotonicMs() - this.#askedAtMs >= askEveryMs)
      this.#ask().catch((error: unknown) => logger.debug('the cluster version is unknown', { error }));
    return false;
  }

  /**
   * Resolves once the cluster is known to allow a feature; `undefined` if that is known already.
   *
   * @throws {UnsupportedFeatureError} or the `SchedulerError` of the question.
   */
  require(feature: ClusterFeature): Promise<void> | undefined {
    if (this.#knows(feature)) return undefined;
    return this.#ask().then((stores) => {
      if (!this.#knows(feature)) throw new UnsupportedFeatureError(featureRefusal(feature, stores));
    });
  }

  #knows(feature: ClusterFeature): boolean {
    return this.#version >= firstVersionOf(feature);
  }

  /** Asks the scheduler, or joins the question that is under way. */
  #ask(): Promise<readonly metapb.Store[]> {
    this.#asking ??= this.#learn().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #learn(): Promise<readonly metapb.Store[]> {
    this.#askedAtMs = this.#runtime.clock.monotonicMs();
    const stores = await this.#scheduler.getAllStores();
    this.#version = Math.max(this.#version, clusterVersionOf(stores));
    return stores;
  }
}
