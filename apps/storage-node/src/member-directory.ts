import type { flotillapb } from '@flotilla/protocol';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { type Invitation, nodeMemberName } from '@flotilla/scheduler';
import { OperatorClient, type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import type { KnownMembers } from '@flotilla/server';

/** How long an answer serves further askers. */
const freshMs = 500;
/** How long an asker waits for a fresh answer. Two nodes without members may be asking each other, and a member may hang. */
const patienceMs = 1_000;

/** A node's questions about the scheduler's members, for the times when it runs none, or when its member has no leader. */
export class MemberDirectory {
  readonly #runtime: Runtime;
  readonly #scheduler: Pick<SchedulerClient, 'clusterId' | 'endpoints'>;
  readonly #ownAddress: string;
  readonly #closing = new AbortController();
  #client: Promise<OperatorClient> | undefined;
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
    using patience = new Deadline(this.#runtime, { timeoutMs: patienceMs });
    return await untilAborted(this.#asking, patience.signal).catch(() => this.#latest);
  }

  /** The members as the leader sees them. @throws {SchedulerError} */
  async listMembers(signal: AbortSignal): Promise<readonly flotillapb.MemberInfo[]> {
    return (await untilAborted(this.#reach(), signal)).listMembers(signal);
  }

  /** Offers the leader a member in this node; `undefined` if none is wanted. @throws {SchedulerError} */
  async offerMember(signal: AbortSignal): Promise<Invitation | undefined> {
    const client = await untilAborted(this.#reach(), signal);
    const offer = { name: nodeMemberName, address: this.#ownAddress, ifNeeded: true };
    const { memberId, members } = await client.addMember(offer, signal);
    return memberId === 0 ? undefined : { clusterId: client.clusterId, memberId, members };
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the node is closing'));
    await this.#asking?.catch(() => {});
    await (await this.#client?.catch(() => undefined))?.close();
  }

  #reach(): Promise<OperatorClient> {
    this.#client ??= this.#connect().catch((error: unknown) => {
      this.#client = undefined;
      throw error;
    });
    return this.#client;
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
    const client = await this.#reach();
    const { formerClusterIds = [], leader, members, timestampLeadMs } = await client.getMembers(this.#closing.signal);
    this.#latest = {
      clusterId: client.clusterId,
      leader,
      members,
      ancestry: { formerClusterIds },
      timestampLeadMs,
    };
    this.#latestAtMs = this.#runtime.clock.monotonicMs();
    return this.#latest;
  }
}
