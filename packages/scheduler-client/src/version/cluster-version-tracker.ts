import type { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '../scheduler-client.ts';
import { type ClusterFeature, clusterVersionOf, firstVersionOf, oldestVersion } from './cluster-version.ts';

/** A cluster that is being upgraded is asked no more often in the background, however many callers want to know. */
const refreshEveryMs = 1_000;

/** What a client or a store knows of its cluster's version. The scheduler is asked only for features that are not known to be allowed. */
export class ClusterVersionTracker {
  readonly #scheduler: Pick<SchedulerClient, 'getAllStores'>;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  /** The highest version seen. It never falls, since an allowed feature stays allowed. */
  #version = oldestVersion;
  #hasAnswer = false;
  #asking: Promise<readonly metapb.Store[]> | undefined;
  #refreshing: Promise<void> | undefined;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;

  constructor(scheduler: Pick<SchedulerClient, 'getAllStores'>, runtime: Pick<Runtime, 'clock' | 'logger'>) {
    this.#scheduler = scheduler;
    this.#runtime = runtime;
  }

  /** Whether the cluster is known to allow a feature. */
  allows(feature: ClusterFeature): boolean {
    return this.#version >= firstVersionOf(feature);
  }

  /** As `allows`, for a caller that can do without the feature. If it is not allowed, the scheduler is asked for the sake of later calls. */
  allowsOrAsks(feature: ClusterFeature): boolean {
    void this.refresh(feature);
    return this.allows(feature);
  }

  /** As `allowsOrAsks`, but true until the scheduler's first answer. Only for a feature that an earlier store refuses without harm. */
  isWorthTrying(feature: ClusterFeature): boolean {
    return this.allowsOrAsks(feature) || !this.#hasAnswer;
  }

  /** Whether the scheduler's next answer allows a feature. A sole node may have gone back to release 0.4 since the last answer. Never rejects. */
  stillAllows(feature: ClusterFeature): Promise<boolean> {
    return this.ask().then(
      (stores) => clusterVersionOf(stores) >= firstVersionOf(feature),
      () => false,
    );
  }

  /** Asks the scheduler, or joins the question of the last second. Never rejects. Returns `undefined` if the feature is allowed already. */
  refresh(feature: ClusterFeature): Promise<void> | undefined {
    if (this.allows(feature)) return undefined;
    const { clock, logger } = this.#runtime;
    if (clock.monotonicMs() - this.#refreshedAtMs < refreshEveryMs) return this.#refreshing;
    this.#refreshedAtMs = clock.monotonicMs();
    this.#refreshing = this.ask().then(
      () => {},
      (error: unknown) => logger.debug('the cluster version is unknown', { error }),
    );
    return this.#refreshing;
  }

  /** Asks the scheduler, or joins the question that is under way. Resolves with the stores. @throws {SchedulerError} */
  ask(): Promise<readonly metapb.Store[]> {
    this.#asking ??= this.#learn().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #learn(): Promise<readonly metapb.Store[]> {
    const stores = await this.#scheduler.getAllStores();
    this.#version = Math.max(this.#version, clusterVersionOf(stores));
    this.#hasAnswer = true;
    return stores;
  }
}
