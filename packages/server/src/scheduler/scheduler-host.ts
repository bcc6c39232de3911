import type { schedulerpb } from '@flotilla/protocol';
import type { CallContext, GrpcService } from '@flotilla/rpc/server';
import { type Runtime, repeat, retry, retryPolicies } from '@flotilla/runtime';
import {
  type Invitation,
  NodeSurvey,
  type NodeSurveyOptions,
  type OwnState,
  SchedulerMember,
  type SchedulerMemberOptions,
} from '@flotilla/scheduler';
import { isSchedulerError, memberAddress, memberAddresses, OperatorClient } from '@flotilla/scheduler-client';
import { BehaviorSubject } from 'rxjs';
import { askNode, cardAt } from './ask-node.ts';
import { GrpcMemberNetwork } from './member-network.ts';
import { createMemberServices, type KnownMembers } from './scheduler-member-services.ts';

/** Options of a hosted member. The host supplies the network. */
export type HostedMemberOptions = Omit<SchedulerMemberOptions, 'network'>;

/** Options of a process's survey of the others. The host supplies the network, and what its member knows. */
export interface HostedSurveyOptions extends Omit<NodeSurveyOptions, 'ask' | 'askPatiently' | 'ownState'> {
  /** What the process knows without a member. */
  readonly ownState: () => Omit<OwnState, 'memberId' | 'givenUpClusterIds'>;
}

/** An attempt to say so ends soon, because the next may know newer addresses of the others. */
const briefly = { connectTimeoutMs: 1_000, electionTimeoutMs: 1_000, maxAttempts: 1 };
/** How long a process that restarts with an empty disk waits until the leader no longer counts the former member at its address as alive. */
const formerMemberWaitMs = 10_000;

/**
 * A process's place for a member of the scheduler. Its services can be served before there is a member, and where there will be none: they
 * lead callers to the members elsewhere then.
 */
export class SchedulerHost {
  readonly services: readonly GrpcService[];
  /** Fetches the member list from other processes. Used while this process runs no member. */
  askElsewhere: () => Promise<KnownMembers | undefined> = async () => undefined;
  /** Hears of a member or a store of another cluster that calls this process's address. */
  onStranger: (clusterId: number) => void = () => {};
  /** How many nodes have founded the cluster, until this process has seen it replicated; 0 from then on. */
  foundingNodes = 0;
  readonly #cores = new BehaviorSubject<SchedulerMember['core']>(undefined);
  readonly #closing = new AbortController();
  #member: SchedulerMember | undefined;
  #network: GrpcMemberNetwork | undefined;
  #survey: NodeSurvey | undefined;
  /** Whether the latest list from elsewhere had a leader, and lacked this process's member. */
  #isUnlisted = false;

  constructor(context: CallContext) {
    this.services = createMemberServices({
      member: () => this.#member,
      cores: this.#cores,
      context,
      askElsewhere: () => this.askElsewhere(),
      isLeftOut: () => this.#isUnlisted && this.#member?.leader === undefined,
      foundingNodes: () => this.foundingNodes,
      introduce: (card) => this.#survey?.answer(card),
      onStranger: (clusterId) => this.onStranger(clusterId),
    });
  }

  get member(): SchedulerMember | undefined {
    return this.#member;
  }

  /**
   * The member list as other processes know it; `undefined` while this process's member follows a leader, and so knows the list itself.
   * A member may never hear of its own removal. Once a list shows the removal, callers are led to the other members.
   */
  async checkMembers(): Promise<KnownMembers | undefined> {
    const member = this.#member;
    if (member?.isRemoved === false && member.leader !== undefined) return undefined;
    const known = await this.askElsewhere();
    const isListed = known?.members.some(({ memberId }) => memberId === member?.memberId);
    this.#isUnlisted =
      member !== undefined && member === this.#member && known?.leader !== undefined && isListed === false;
    return known;
  }

  /**
   * Asks the members at `endpoints`, any addresses of the cluster, for a place for a member at `address`; goes on until one answers.
   * Undefined when it is to join only `ifNeeded`, and no member is wanted at its address.
   *
   * @throws {SchedulerError} with code `impossible` when another member stays alive at the address; rejects when `signal` aborts.
   */
  static async requestPlace(
    request: { readonly name: string; readonly address: string; readonly ifNeeded: boolean },
    {
      endpoints,
      runtime,
      signal,
    }: { readonly endpoints: readonly string[]; readonly runtime: Runtime; readonly signal: AbortSignal },
  ): Promise<Invitation | undefined> {
    const onUnreached = ({ message }: Error): void =>
      runtime.logger.warn('still waiting for the scheduler of the cluster', { join: endpoints, reason: message });
    let firstRefusalMs: number | undefined;
    const mayRetry = (error: unknown): boolean => {
      if (isSchedulerError(error, 'unavailable')) {
        onUnreached(error);
        return true;
      }
      if (!isSchedulerError(error, 'impossible')) return false;
      firstRefusalMs ??= runtime.clock.monotonicMs();
      return runtime.clock.monotonicMs() - firstRefusalMs <= formerMemberWaitMs;
    };
    return retry(runtime, { policy: retryPolicies.outage, signal, mayRetry }, async () => {
      await using client = await OperatorClient.connect({ endpoints, runtime, signal, onUnreached });
      const { memberId, members } = await client.addMember(request, signal);
      return memberId === 0 ? undefined : { clusterId: client.clusterId, memberId, members };
    });
  }

  /** Begins to exchange cards with the other processes, until the signal aborts. */
  beginSurvey(options: HostedSurveyOptions, signal: AbortSignal): NodeSurvey {
    const ownState = (): OwnState => {
      const known = { ...options.ownState(), memberId: 0, givenUpClusterIds: [] };
      const member = this.#closing.signal.aborted ? undefined : this.#member;
      if (member === undefined || member.isRemoved || member.failure !== undefined) return known;
      return {
        clusterId: member.clusterId,
        memberId: member.memberId,
        isEmpty: false,
        givenUpClusterIds: member.ancestry.givenUpClusterIds,
        addresses: memberAddresses(member.members),
        isSettled: member.leader !== undefined,
      };
    };
    this.#survey = new NodeSurvey({
      ...options,
      ownState,
      ask: (address, own) => askNode(address, own, options.runtime, signal),
      askPatiently: (address, own) => askNode(address, own, options.runtime, signal, true),
    });
    void this.#survey.follow(signal);
    return this.#survey;
  }

  /** Opens this process's member. @throws as `SchedulerMember.open` does. */
  async open(options: HostedMemberOptions): Promise<SchedulerMember> {
    this.#network = new GrpcMemberNetwork(options.runtime);
    const member = await SchedulerMember.open({
      ...options,
      network: this.#network,
      findStoreAt: async (address) => (await cardAt(address, options.runtime, this.#closing.signal))?.storeId,
      metAt: (memberId) => this.#survey?.metAt(memberId),
    });
    this.#member = member;
    member.cores.subscribe({ next: (core) => this.#cores.next(core), error: () => this.#cores.next(undefined) });
    void this.#announce(member, options);
    return member;
  }

  /** Ends a member that was removed, and leaves the place free for a later one. Its engine may be closed then. */
  async vacate(): Promise<void> {
    const member = this.#member;
    this.#member = undefined;
    this.#isUnlisted = false;
    await member?.close();
    this.#network?.close();
  }

  /** Ends the member. The servers of its services end before it, its engine after it. */
  async close(signal?: AbortSignal): Promise<void> {
    this.#closing.abort();
    await this.#member?.close(signal);
    this.#network?.close();
  }

  /** Tells the other members this member's address if it has changed since the last start. */
  async #announce(member: SchedulerMember, { address, name, runtime }: HostedMemberOptions): Promise<void> {
    const { signal } = this.#closing;
    const isKnown = (own: schedulerpb.Member | undefined): boolean =>
      own === undefined || (memberAddress(own) === address && own.name === name);
    await repeat(runtime, { pauseMs: retryPolicies.outage.backoffMaxMs, signal }, async () => {
      const own = member.members.find(({ memberId }) => memberId === member.memberId);
      if (this.#member !== member || isKnown(own)) return 'done';
      try {
        if (member.core !== undefined) await member.membership.moveMember(member.memberId, name, address);
        else await announceThrough(member, { memberId: member.memberId, name, address }, runtime, signal);
      } catch (error) {
        runtime.logger.debug('the other members do not know yet where this one is', { error });
      }
      return undefined;
    });
  }
}

async function announceThrough(
  member: SchedulerMember,
  own: { readonly memberId: number; readonly name: string; readonly address: string },
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  const others = member.members.filter(({ memberId }) => memberId !== own.memberId);
  const endpoints = memberAddresses(others);
  if (endpoints.length === 0) return;
  await using client = await OperatorClient.connect({ endpoints, runtime, signal, config: briefly });
  await client.addMember(own, signal);
}
