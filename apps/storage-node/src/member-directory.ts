import type { Runtime } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import type { KnownMembers } from '@flotilla/server';

/** How long an answer serves further askers. */
const freshMs = 500;

/** Tracks the scheduler's members for a node that does not run one. */
export class MemberDirectory {
  readonly #runtime: Runtime;
  readonly #client: OperatorClient;
  #latest: KnownMembers | undefined;
  #latestAtMs = Number.NEGATIVE_INFINITY;
  #asking: Promise<KnownMembers> | undefined;

  private constructor(client: OperatorClient, runtime: Runtime) {
    this.#client = client;
    this.#runtime = runtime;
  }

  /** @throws {SchedulerError} with code `unavailable` when nobody answers at `endpoints`, or `cancelled`. */
  static async open(endpoints: readonly string[], runtime: Runtime, signal: AbortSignal): Promise<MemberDirectory> {
    return new MemberDirectory(await OperatorClient.connect({ endpoints, runtime, signal }), runtime);
  }

  /** Asks the members for the member list. Falls back to the last answer while none of them responds. */
  async ask(): Promise<KnownMembers | undefined> {
    if (this.#runtime.clock.monotonicMs() - this.#latestAtMs < freshMs) return this.#latest;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking.catch(() => this.#latest);
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #ask(): Promise<KnownMembers> {
    const { leader, members } = await this.#client.getMembers();
    this.#latest = { clusterId: this.#client.clusterId, leader, members };
    this.#latestAtMs = this.#runtime.clock.monotonicMs();
    return this.#latest;
  }
}
