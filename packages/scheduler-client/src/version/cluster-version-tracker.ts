import type { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '../scheduler-client.ts';
import {
  type ClusterFeature,
  clusterVersionOf,
  firstVersionOf,
  lastingVersionOf,
  oldestVersion,
} from './cluster-version.ts';
import { featureRefusal } from './lagging-stores.ts';

/** The scheduler is asked no more often in the background, however many callers want to know. */
const askEveryMs = 1_000;

/** The cluster version does not allow a feature. The message says what holds the cluster back. */
export class UnsupportedFeatureError extends Error {
  override name = 'UnsupportedFeatureError';
}

/**
 * What a client or a store knows of its cluster's version. A caller that needs a feature calls `require`, and one that can do without it
 * calls `allows`. The scheduler is asked only for features that are not known to be allowed.
 *
 * Invariant: beyond its lasting part, the version comes from a question that was asked after the latest change of a connection. The lasting
 * part stays, so that a lost connection makes no read wait for a scheduler.
 */
export class ClusterVersionTracker {
  readonly #scheduler: Pick<SchedulerClient, 'getAllStores'>;
  readonly #runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly #connectionChanges: () => number;
  #seenChanges: number;
  #version = oldestVersion;
  /** How often the version was forgotten. */
  #forgotten = 0;
  #asking: Promise<Answer> | undefined;
  #askedAtMs = Number.NEGATIVE_INFINITY;

  /** `connectionChanges` gives a number that rises whenever a connection to a store is lost or made anew. */
  constructor(
    scheduler: Pick<SchedulerClient, 'getAllStores'>,
    runtime: Pick<Runtime, 'clock' | 'logger'>,
    connectionChanges: () => number = () => 0,
  ) {
    this.#scheduler = scheduler;
    this.#runtime = runtime;
    this.#connectionChanges = connectionChanges;
    this.#seenChanges = connectionChanges();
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
    return this.#ask().then(({ forgotten, stores }) => {
      if (this.#knows(feature)) return undefined;
      if (forgotten !== this.#forgotten) return this.require(feature);
      throw new UnsupportedFeatureError(featureRefusal(feature, stores));
    });
  }

  /** Keeps only the lasting part of the version, because a store may have gone back to an earlier release. */
  forget(): void {
    this.#version = lastingVersionOf(this.#version);
    this.#forgotten += 1;
  }

  /** @deprecated Use `allows`. */
  allowsOrAsks(feature: ClusterFeature): boolean {
    return this.allows(feature);
  }

  /** @deprecated Use `allows`. */
  isWorthTrying(feature: ClusterFeature): boolean {
    return this.allows(feature);
  }

  /** @deprecated Use `require`. */
  stillAllows(feature: ClusterFeature): Promise<boolean> {
    return this.ask().then(
      (stores) => clusterVersionOf(stores) >= firstVersionOf(feature),
      () => false,
    );
  }

  /** @deprecated Use `require`. */
  refresh(feature: ClusterFeature): Promise<void> | undefined {
    return this.allows(feature) ? undefined : Promise.allSettled([this.#asking]).then(() => {});
  }

  /** @deprecated Use `require`, or the scheduler's `getAllStores`. */
  async ask(): Promise<readonly metapb.Store[]> {
    return (await this.#ask()).stores;
  }

  #knows(feature: ClusterFeature): boolean {
    this.#followConnections();
    return this.#version >= firstVersionOf(feature);
  }

  #followConnections(): void {
    const changes = this.#connectionChanges();
    if (changes !== this.#seenChanges) this.forget();
    this.#seenChanges = changes;
  }

  /** Asks the scheduler, or joins the question that is under way. */
  #ask(): Promise<Answer> {
    this.#asking ??= this.#learn().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #learn(): Promise<Answer> {
    const forgotten = this.#forgotten;
    this.#askedAtMs = this.#runtime.clock.monotonicMs();
    const stores = await this.#scheduler.getAllStores();
    this.#followConnections();
    const told = clusterVersionOf(stores);
    this.#version = Math.max(this.#version, forgotten === this.#forgotten ? told : lastingVersionOf(told));
    return { stores, forgotten };
  }
}

/** The scheduler's list of stores, and how often the version had been forgotten when the list was asked for. */
interface Answer {
  readonly stores: readonly metapb.Store[];
  readonly forgotten: number;
}
