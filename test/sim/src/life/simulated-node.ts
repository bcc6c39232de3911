// A storage node of the simulation: a store, a survey, and perhaps a member of the scheduler. The parts are real. They are put together in the
// order in which `linkScheduler` of the storage node does that over sockets.
import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import type { flotillapb } from '@flotilla/protocol';
import type { Runtime, SimulatedRuntime } from '@flotilla/runtime';
import {
  type Invitation,
  NodeSurvey,
  nodeMemberName,
  type OwnState,
  SchedulerMember,
  type SurveyAnswer,
  volunteerEveryMs,
  volunteerOnce,
} from '@flotilla/scheduler';
import { isSchedulerError, memberAddress, memberAddresses } from '@flotilla/scheduler-client';
import { handOverAndClose, type TestCluster, type TestNode } from '@flotilla/test-harness';
import type { ReplicatedScheduler } from './replicated-scheduler.ts';

/** What the nodes of a simulation share. */
export interface NodeWorld {
  readonly cluster: TestCluster;
  readonly scheduler: ReplicatedScheduler;
  /** The node that runs at an address. */
  nodeAt(address: string): SimulatedNode | undefined;
}

interface Run {
  readonly runtime: SimulatedRuntime;
  readonly survey: NodeSurvey;
  /** The database of the node's member, or of its next one. */
  engine: MemoryEngine;
  member: SchedulerMember | undefined;
  isGivenUp: boolean;
}

const retryMs = 500;
const hopMs = 1;

/** One data directory, and the process that runs on it. */
export class SimulatedNode {
  readonly store: TestNode;
  memberDisk = new MemoryDisk();
  /** The cluster that the directory belongs to; 0 while it is empty. */
  clusterId = 0;
  /** The store that the directory holds; 0 while it is empty. */
  storeId = 0;
  /** How far timestamps were ahead of the clock, as the node has saved it last. */
  timestampLeadMs = 0;
  readonly #world: NodeWorld;
  /** The members' addresses, as the node has saved them last. */
  #remembered: readonly string[] = [];
  #run: Run | undefined;
  #starts = 0;

  constructor(world: NodeWorld) {
    this.#world = world;
    this.store = world.cluster.createNode();
    this.store.otherDiskWork = () => this.#run?.member?.diskWork;
    // Every start is a restart then.
    world.cluster.crash(this.store);
  }

  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  get leadsScheduler(): boolean {
    return this.#run?.member?.core !== undefined;
  }

  /** Resolves when the store serves, or with `false` if the node has learned that it was given up. */
  async start(address: string, join: readonly string[]): Promise<boolean> {
    const { cluster, scheduler } = this.#world;
    this.#starts += 1;
    this.store.address = address;
    const runtime = cluster.world.createRuntime(`${this.store.name} process ${this.#starts}`);
    const engine = new MemoryEngine(this.memberDisk);
    const isMember = await SchedulerMember.hasData(engine);
    const run: Run = {
      runtime,
      engine,
      member: undefined,
      isGivenUp: false,
      survey: new NodeSurvey({
        ...{ address, join, runtime },
        ownState: () => this.#ownState(run, isMember),
        ask: (other, own) => this.#ask(runtime, other, own),
        onGivenUp: () => {
          run.isGivenUp = true;
        },
      }),
    };
    this.#run = run;
    const { signal } = new AbortController();
    void run.survey.follow(signal);
    if (this.clusterId !== 0) await run.survey.round();
    if (run.isGivenUp) return false;
    const open = (invitation?: Invitation) => this.#openMember(run, address, invitation);
    if (isMember || (this.clusterId === 0 && (await run.survey.chooseCluster(signal)) === 'found')) await open();
    const attend = () => this.#attend(run, address, open);
    while (!(await attend())) await runtime.timers.sleep(retryMs);
    this.clusterId = scheduler.clusterId;
    void (async () => {
      for (;;) await Promise.all([attend(), runtime.timers.sleep(volunteerEveryMs)]);
    })();
    while (!(await this.#openStore())) await runtime.timers.sleep(retryMs);
    return true;
  }

  /** Lets a command use the disks of the stopped node. Their syncs take time by the clock of the process that uses them. */
  lendDisks(runtime: SimulatedRuntime): void {
    this.store.runtime = runtime;
  }

  /** Hands the scheduler and the regions over, and closes the store. `stop` has to follow. */
  handOver(): Promise<void> {
    return handOverAndClose(this.#world.cluster, this.store, { member: this.#run?.member });
  }

  /** Ends the process. After a gentle stop the disks keep everything, and after a kill only what was synced. */
  stop(how: 'gently' | 'kill'): void {
    const run = this.#run;
    if (run === undefined) return;
    this.#run = undefined;
    run.runtime.halt();
    this.#world.scheduler.forget(run.member);
    this.memberDisk.crash(how === 'gently' ? this.memberDisk.unsyncedCount : 0);
    this.#world.cluster.crash(this.store, { keepsPageCache: how === 'gently' });
    // The simulated network knows stores by their ids, which a later cluster uses again.
    this.store.storeId = 0;
  }

  /** A node's client of the scheduler waits for a leader. Here the store begins again instead. */
  async #openStore(): Promise<boolean> {
    const { cluster } = this.#world;
    try {
      this.storeId = (await cluster.restart(this.store)).storeId;
      return true;
    } catch (error) {
      if (![error, (error as Error).cause].some((each) => isSchedulerError(each, 'unavailable'))) throw error;
      cluster.crash(this.store, { keepsPageCache: true });
      return false;
    }
  }

  /** Tells the leader where the node's member is, and volunteers. Resolves with whether a leader has answered. */
  async #attend(run: Run, address: string, open: (invitation: Invitation) => Promise<void>): Promise<boolean> {
    const { scheduler } = this.#world;
    try {
      const { leader } = scheduler;
      const own = leader.members.find(({ memberId }) => memberId === run.member?.memberId);
      const recorded = run.member?.members.find(({ memberId }) => memberId === own?.memberId);
      if (recorded !== undefined && memberAddress(recorded) !== address)
        await scheduler.call(() => leader.membership.moveMember(recorded.memberId, nodeMemberName, address));
      await volunteerOnce({
        member: run.member,
        listMembers: () => scheduler.call(async () => scheduler.leader.describeMembers()),
        offer: () => scheduler.call(() => leader.membership.addMember(nodeMemberName, address, true)),
        open: async (invitation) => this.#run === run && open(invitation),
        discard: () => this.#discardMember(run),
      });
      this.#remembered = memberAddresses(leader.members);
      this.timestampLeadMs = leader.timestampLeadMs;
      return true;
    } catch (error) {
      if (isSchedulerError(error, 'unavailable') || isSchedulerError(error, 'impossible')) return false;
      throw error;
    }
  }

  async #discardMember(run: Run): Promise<void> {
    const { member } = run;
    run.member = undefined;
    await member?.close();
    if (this.#run !== run) return;
    this.memberDisk = new MemoryDisk();
    run.engine = new MemoryEngine(this.memberDisk);
  }

  async #openMember(run: Run, address: string, invitation?: Invitation): Promise<void> {
    const { engine, runtime, survey } = run;
    run.member = await SchedulerMember.open({
      ...{ address, engine, invitation, runtime, name: nodeMemberName },
      findStoreAt: async (at) => {
        const other = this.#world.nodeAt(at);
        return other?.isRunning ? (other.store.store?.storeId ?? 0) : undefined;
      },
      metAt: (memberId) => survey.metAt(memberId),
      isDiskSick: () => this.store.store?.diskTrouble?.()?.hasQuickerPeers === true,
      network: {
        send: async (to, clusterId, messages) => {
          await runtime.timers.sleep(hopMs);
          const other = this.#world.nodeAt(to);
          const member = other === undefined ? undefined : other.#run?.member;
          member?.receive(clusterId, messages);
          return member !== undefined;
        },
      },
    });
    this.#world.scheduler.follow(run.member);
  }

  async #ask({ timers }: Runtime, address: string, own: flotillapb.NodeCard): Promise<SurveyAnswer> {
    await timers.sleep(hopMs);
    const other = this.#world.nodeAt(address);
    const card = other === undefined ? undefined : other.#run?.survey.answer(own);
    return card === undefined ? { type: 'silent', reason: 'nobody listens' } : { type: 'card', card };
  }

  #ownState({ member }: Run, isMember: boolean): OwnState {
    if (member === undefined || member.isRemoved) {
      const { clusterId } = this;
      const isEmpty = clusterId === 0 && !isMember;
      const isSettled = this.store.store !== undefined;
      return { clusterId, isEmpty, isSettled, memberId: 0, givenUpClusterIds: [], addresses: this.#remembered };
    }
    return {
      clusterId: member.clusterId,
      memberId: member.memberId,
      isEmpty: false,
      givenUpClusterIds: member.ancestry.givenUpClusterIds,
      addresses: memberAddresses(member.members),
      isSettled: member.leader !== undefined,
    };
  }
}
