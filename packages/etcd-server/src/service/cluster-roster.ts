import { metapb, schedulerpb } from '@flotilla/protocol';
import { Deadline, type Runtime, repeat, retryPolicies, untilAborted } from '@flotilla/runtime';
import { isSchedulerError, type RosterFields, type SchedulerClient } from '@flotilla/scheduler-client';
import { etcdError } from '../etcd-error.ts';

/** The dependencies of `ClusterRoster`. */
export interface ClusterRosterOptions {
  readonly schedulerClient: SchedulerClient;
  readonly store: { readonly storeId: number };
  /** Whether the store runs as a member of etcd. */
  readonly holdsAllData?: boolean | undefined;
  readonly runtime: Runtime;
}

/** The scheduler's roster. `isStandIn` marks one that was made from the stores, because the scheduler has no roster and cannot change it. */
export type Roster = schedulerpb.RosterResponse & { readonly isStandIn?: true };

/** How often the roster is read while nobody asks, and how often while members join. */
const settledPauseMs = 5_000;

/** This node's way to the roster, and the last roster that it has seen. That copy is kept current for times without a majority. */
export class ClusterRoster {
  readonly #options: ClusterRosterOptions;
  readonly #closing = new AbortController();
  #last: Roster | undefined;

  constructor(options: ClusterRosterOptions) {
    this.#options = options;
    void this.#follow();
  }

  get last(): Roster | undefined {
    return this.#last;
  }

  /** The roster as the scheduler has it now. @throws {SchedulerError} */
  async read(signal: AbortSignal): Promise<Roster> {
    const roster = await this.#options.schedulerClient.roster?.({}, signal).catch((error: unknown) => {
      if (!isSchedulerError(error, 'unknown')) throw error;
    });
    this.#last = roster ?? (await this.#standIn(signal));
    return this.#last;
  }

  /** The present roster if the scheduler tells it within `patienceMs`, else the last known one. */
  async readOrRecall(patienceMs: number): Promise<Roster | undefined> {
    using patience = new Deadline(this.#options.runtime, { timeoutMs: patienceMs, signal: this.#closing.signal });
    return await untilAborted(this.read(patience.signal), patience.signal).catch(() => this.#last);
  }

  /** Asks for a change; the answer tells of a refusal. @throws {SchedulerError}, or `notCapable` while the scheduler has no roster. */
  async change(request: RosterFields, signal: AbortSignal): Promise<Roster> {
    const { schedulerClient } = this.#options;
    if (schedulerClient.roster === undefined || this.#last?.isStandIn) throw etcdError('notCapable');
    this.#last = await schedulerClient.roster(request, signal);
    return this.#last;
  }

  close(): void {
    this.#closing.abort();
  }

  async #standIn(signal: AbortSignal): Promise<Roster> {
    const members = (await this.#options.schedulerClient.getAllStores(signal))
      .filter(({ state }) => state === metapb.StoreState.Up)
      .map((store) => schedulerpb.RosterMember.create({ id: store.id, store }));
    return { ...schedulerpb.RosterResponse.create({ members }), isStandIn: true };
  }

  async #follow(): Promise<void> {
    const { holdsAllData, runtime, store } = this.#options;
    const { signal } = this.#closing;
    const pauseMs = (): number => (isSettled(this.#last) ? settledPauseMs : retryPolicies.outage.backoffMaxMs);
    await repeat(runtime, { pauseMs, signal }, async () => {
      try {
        const { isStandIn, members } = await this.read(signal);
        const own = members.find(({ id }) => id === store.storeId)?.store;
        if (holdsAllData && !isStandIn && own !== undefined && !own.etcdMember?.holdsAllData) {
          await this.change({ change: schedulerpb.RosterChange.MarkInRoster, memberId: own.id }, signal);
        }
      } catch (error) {
        runtime.logger.debug('the member list could not be refreshed', { error });
      }
    });
  }
}

/** Whether no member is on its way to a vote. */
function isSettled(roster: Roster | undefined): boolean {
  if (roster?.isEtcdCluster !== true) return roster !== undefined;
  return roster.members.every(({ isLearner, store, votes }) => votes || isLearner || store === undefined);
}
