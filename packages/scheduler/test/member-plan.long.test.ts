import { MemoryEngine } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { type SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { memberAddress } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { hasVacancy, nextStep, nodeMemberName, volunteerEveryMs } from '../src/member/member-plan.ts';
import type { Invitation } from '../src/member/membership-changes.ts';
import { SchedulerMember } from '../src/member/scheduler-member.ts';
import { volunteerOnce } from '../src/member/volunteer.ts';
import type { SchedulerCore } from '../src/scheduler-core.ts';
import { store } from './fixtures.ts';

interface Node {
  readonly runtime: SimulatedRuntime;
  member: SchedulerMember | undefined;
  isCutOff: boolean;
}

/** Nodes with real members and empty stores, in virtual time. A node has the id of its store. */
class Nodes {
  readonly world = new SimulatedWorld(7);
  /** The fewest losses that the voters have tolerated since a test has set this. */
  leastLosses = 0;
  readonly #nodes = new Map<number, Node>();
  #isClosed = false;

  /** The nodes in `earlier` never volunteer. */
  static async found(count: number, maxReplicas: number, earlier: readonly number[] = []): Promise<Nodes> {
    const nodes = new Nodes();
    for (let id = 1; id <= count; id += 1) {
      const runtime = nodes.world.createRuntime(`node ${id}`);
      nodes.#nodes.set(id, { runtime, member: undefined, isCutOff: false });
    }
    await nodes.open(1);
    await nodes.order(async (core) => {
      await core.bootstrap(store(1), undefined);
      for (const id of nodes.#nodes.keys()) await core.putStore(store(id));
      await core.control.changeSettings({ maxReplicas });
    });
    for (const id of nodes.#nodes.keys()) void nodes.#attend(id, !earlier.includes(id));
    await nodes.pass(5);
    nodes.leastLosses = Infinity;
    return nodes;
  }

  get leader(): SchedulerMember | undefined {
    return [...this.#nodes.values()].find(({ isCutOff, member }) => !isCutOff && member?.core !== undefined)?.member;
  }

  /** The nodes whose members the leader lists in a role. */
  listed(role: 'voter' | 'learner'): number[] {
    const members = this.leader!.describeMembers().filter(({ isVoter }) => isVoter === (role === 'voter'));
    return members.map(({ member }) => this.#idAt(memberAddress(member!)!)).sort();
  }

  /** The nodes that run a member, listed or not. */
  get running(): number[] {
    return [...this.#nodes].flatMap(([id, { member }]) => (member === undefined ? [] : [id]));
  }

  cutOff(ids: readonly number[], isCutOff = true): void {
    for (const id of ids) this.#nodes.get(id)!.isCutOff = isCutOff;
  }

  async pass(seconds: number): Promise<void> {
    await this.world.runUntil(() => {
      const voters = this.leader === undefined ? [] : this.listed('voter');
      const alive = voters.filter((id) => !this.#nodes.get(id)!.isCutOff);
      if (voters.length > 0) this.leastLosses = Math.min(this.leastLosses, alive.length - (voters.length >> 1) - 1);
      return false;
    }, seconds * 1_000);
  }

  async order(give: (core: SchedulerCore) => Promise<unknown>): Promise<void> {
    await this.world.runUntil(() => this.leader !== undefined, 10_000);
    let isDone = false;
    const giving = give(this.leader!.core!).finally(() => {
      isDone = true;
    });
    await Promise.all([giving, this.world.runUntil(() => isDone, 10_000)]);
  }

  set(settings: Readonly<Record<string, unknown>>): Promise<void> {
    return this.order((core) => core.control.changeSettings(settings));
  }

  async open(id: number, invitation?: Invitation, name = nodeMemberName): Promise<void> {
    const node = this.#nodes.get(id)!;
    const { runtime } = node;
    const send: Parameters<typeof SchedulerMember.open>[0]['network']['send'] = async (to, clusterId, messages) => {
      await runtime.timers.sleep(1);
      const other = this.#nodes.get(this.#idAt(to))!;
      if (node.isCutOff || other.isCutOff) return false;
      other.member?.receive(clusterId, messages);
      return other.member !== undefined;
    };
    const own = { name, address: store(id).address, engine: new MemoryEngine(), network: { send } };
    node.member = await SchedulerMember.open({ ...own, runtime, invitation });
  }

  close(): void {
    this.#isClosed = true;
    for (const { member } of this.#nodes.values()) void member?.close();
  }

  async #attend(id: number, volunteers: boolean): Promise<void> {
    const node = this.#nodes.get(id)!;
    for (; !this.#isClosed; await node.runtime.timers.sleep(volunteerEveryMs)) {
      const { leader } = this;
      if (node.isCutOff || leader === undefined) continue;
      const round = async (): Promise<void> => {
        leader.core!.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: id }));
        if (!volunteers) return;
        await volunteerOnce({
          member: node.member,
          listMembers: async () => leader.describeMembers(),
          offer: () => leader.membership.addMember(nodeMemberName, store(id).address, true),
          open: (invitation) => this.open(id, invitation),
          async discard() {
            await node.member?.close();
            node.member = undefined;
          },
        });
      };
      await round().catch((error: unknown) => expect(error).toHaveProperty('code'));
    }
  }

  #idAt(address: string): number {
    return [...this.#nodes.keys()].find((id) => store(id).address === address)!;
  }
}

test('closed members leave no timer that would keep their process alive, also after they have sent their state to others', async () => {
  const nodes = await Nodes.found(3, 3);
  expect(nodes.listed('voter')).toEqual([1, 2, 3]);
  nodes.close();
  expect(await nodes.world.runUntilIdle(volunteerEveryMs + 100)).toBe(true);
});

test('the members follow maxReplicas up and down, and the nodes that have lost theirs run new ones', async () => {
  const nodes = await Nodes.found(7, 3);
  for (const [maxReplicas, voters, learners] of [
    [4, 3, 1],
    [5, 5, 0],
    [7, 7, 0],
    [6, 6, 0],
    [1, 3, 0],
    [7, 7, 0],
  ]) {
    await nodes.set({ maxReplicas });
    await nodes.pass(7);
    expect([nodes.listed('voter').length, nodes.listed('learner').length]).toEqual([voters, learners]);
    expect(nodes.running).toHaveLength(voters! + learners!);
  }
  expect(nodes.leastLosses).toBe(1);
  nodes.cutOff([1, 2, 3]);
  await nodes.order((core) => core.updateGcSafePoint(1));
});

test('fewer replicas take the dead members away first', async () => {
  const nodes = await Nodes.found(5, 5);
  nodes.cutOff([1, 2]);
  await nodes.set({ maxReplicas: 3 });
  await nodes.pass(5);
  expect(nodes.listed('voter')).toEqual([3, 4, 5]);
});

test('the members spread over the zones, the leader among them, and keep tolerating a loss meanwhile', async () => {
  const nodes = await Nodes.found(6, 3);
  const zoneOf = (id: number): string => 'aaabbc'[id - 1]!;
  await nodes.order(async ({ control }) => {
    for (const id of [1, 2, 3, 4, 5, 6]) await control.changeStore(id, { labels: { zone: zoneOf(id) } });
  });
  for (const [maxReplicas, zones] of [
    [3, 'abc'],
    [5, 'aabbc'],
    [3, 'abc'],
  ] as const) {
    await nodes.set({ maxReplicas, locationLabels: ['zone'] });
    await nodes.pass(12);
    expect(nodes.listed('voter').map(zoneOf).join('')).toBe(zones);
  }
  const before = nodes.leader!.members;
  await nodes.pass(10);
  expect(nodes.leader!.members).toEqual(before);
  expect(nodes.leastLosses).toBe(1);
});

test('a dead member is replaced after a minute, and is discarded when its node is back', async () => {
  const nodes = await Nodes.found(4, 3);
  nodes.cutOff([1]);
  await nodes.pass(55);
  expect(nodes.listed('voter')).toEqual([1, 2, 3]);
  await nodes.pass(15);
  expect(nodes.listed('voter')).toEqual([2, 3, 4]);
  nodes.cutOff([1], false);
  await nodes.pass(3);
  expect(nodes.running).toEqual([2, 3, 4]);
});

test('a dead member stays while no node can take its place', async () => {
  const nodes = await Nodes.found(3, 3);
  await nodes.set({ maxStoreDownSec: 1 });
  nodes.cutOff([3]);
  await nodes.pass(10);
  expect(nodes.listed('voter')).toEqual([1, 2, 3]);
});

test('the member of a removed store leaves only when its successor votes', async () => {
  const nodes = await Nodes.found(6, 5);
  await nodes.order((core) => core.retireStore(1));
  await nodes.pass(6);
  expect(nodes.listed('voter')).toEqual([2, 3, 4, 5, 6]);
  expect(nodes.leastLosses).toBe(2);
});

test('a removal ends although the only other node never volunteers', async () => {
  const nodes = await Nodes.found(4, 3, [4]);
  await nodes.order((core) => core.retireStore(3));
  await nodes.pass(12);
  expect(nodes.listed('voter')).toEqual([1, 2]);
});

test('a cluster shrinks from five nodes to one, with a dead node among the last three', async () => {
  const nodes = await Nodes.found(5, 5);
  for (const id of [1, 2, 3, 4]) {
    if (id === 3) nodes.cutOff([id]);
    await nodes.set({ maxReplicas: 5 - id });
    await nodes.order((core) => core.retireStore(id));
    await nodes.pass(8);
    expect([...nodes.listed('voter'), ...nodes.listed('learner')].sort()).toEqual([2, 3, 4, 5].slice(id - 1));
  }
});

test('where a person has placed a member, none is removed for their number', async () => {
  const nodes = await Nodes.found(4, 3, [4]);
  await nodes.order(async () => {
    await nodes.open(4, await nodes.leader!.membership.addMember('scheduler', store(4).address, false), 'scheduler');
  });
  await nodes.pass(5);
  expect([nodes.listed('voter'), nodes.listed('learner')]).toEqual([[1, 2, 3], [4]]);
});

test('a repeated request for a place gets the same member, until that member has been heard from', async () => {
  const nodes = await Nodes.found(4, 3, [4]);
  const invitations: Invitation[] = [];
  const ask = () =>
    nodes.order(async () =>
      invitations.push((await nodes.leader!.membership.addMember('scheduler', store(4).address, false))!),
    );
  await ask();
  await ask();
  expect(invitations[1]).toEqual(invitations[0]);
  await nodes.open(4, invitations[1], 'scheduler');
  await nodes.pass(2);
  nodes.cutOff([4]);
  await nodes.pass(5);
  await ask();
  expect(invitations[2]!.memberId).not.toBe(invitations[0]!.memberId);
});

test("the member on a learner of etcd gets no vote and takes nobody's place until its node is promoted", () => {
  const memberOn = (id: number, rosterRole: string) => ({
    ...{ id, isLeader: id === 1, isVoter: id === 1, isAlive: true, isCaughtUp: true, silentMs: 0, isInNode: true },
    ...{ store: { id, state: metapb.StoreState.Up, rosterRole }, isStoreEmptied: false },
  });
  const factsWith = (role: string) =>
    ({
      members: [memberOn(1, 'voter'), memberOn(2, 'voter'), memberOn(3, role)],
      settings: { maxReplicas: 2 },
    }) as never;
  expect([nextStep(factsWith('learner'), false), hasVacancy(factsWith('learner'))]).toEqual([undefined, true]);
  expect(nextStep(factsWith('voter'), false)).toEqual({ type: 'promote', ids: [2, 3] });
});
