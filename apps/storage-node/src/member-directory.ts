import type { Runtime } from '@flotilla/runtime';
import { OperatorClient, type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import type { KnownMembers } from '@flotilla/server';

/** How long an answer serves further askers. */
const freshMs = 500;

/** Tracks the scheduler's members for a node that does not run one, or whose member was removed. */
export class MemberDirectory {
  readonly #runtime: Runtime;
  readonly #scheduler: Pick<SchedulerClient, 'clusterId' | 'endpoints'>;
  readonly #ownAddress: string;
  readonly #closing = new AbortController();
  #client: OperatorClient | undefined;
  #latest: KnownMembers | undefined;
  #latestAtMs = Number.NEGATIVE_INFINITY;
  #asking: Promise<KnownMembers> | undefined;

  /** Connects at the first question, by the addresses that the node's `scheduler` client knows then. */
  constructor(scheduler: Pick<SchedulerClient, 'clusterId' | 'endpoints'>, ownAddress: string, runtime: Runtime) {
    this.#scheduler = scheduler;
    this.#ownAddress = ownAddress;
    this.#runtime = runtime;
  }

  /** Asks the members for the member list. Falls back to the last answer while none of them responds. */
  async ask(): Promise<KnownMembers | undefined> {
    if (this.#runtime.clock.monotonicMs() - this.#latestAtMs < freshMs) return this.#latest;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking.catch(() => this.#latest);
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the node is closing'));
    await this.#asking?.catch(() => {});
    await this.#client?.close();
  }

  async #connect(): Promise<OperatorClient> {
    // This node's port would pass the question back to this directory.
    const endpoints = (this.#scheduler.endpoints ?? []).filter((address) => address !== this.#ownAddress);
    const client = await OperatorClient.connect({ endpoints, runtime: this.#runtime, signal: this.#closing.signal });
    if (client.clusterId === this.#scheduler.clusterId) return client;
    await client.close();
    throw new SchedulerError('clusterIdMismatch', `a scheduler of cluster ${client.clusterId} has answered`);
  }

  async #ask(): Promise<KnownMembers> {
    this.#client ??= await this.#connect();
    const {
      formerClusterIds = [],
      leader,
      members,
      timestampLeadMs,
    } = await this.#client.getMembers(this.#closing.signal);
    this.#latest = {
      clusterId: this.#client.clusterId,
      leader,
      members,
      ancestry: { formerClusterIds },
      timestampLeadMs,
    };
    this.#latestAtMs = this.#runtime.clock.monotonicMs();
    return this.#latest;
  }
}
