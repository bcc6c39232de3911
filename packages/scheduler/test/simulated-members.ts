import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import type { SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { type MemberNetwork, SchedulerMember } from '../src/member/scheduler-member.ts';
import { answer } from './fixtures.ts';

interface MembersPlan {
  /** Resolves when a delivery arrives. */
  readonly travel: () => Promise<void>;
  /** Runs after each member is opened. The first member has to lead by its end. */
  readonly afterEach: (first: SchedulerMember) => Promise<unknown>;
  /** The type of the raft messages that never arrive. */
  readonly lostType?: string | undefined;
  readonly isDiskSick?: (at: number) => boolean;
  readonly isStarved?: (at: number) => boolean;
}

/** Opens three members without nodes, of which the first invites the others. */
export async function openThreeMembers(
  world: SimulatedWorld,
  { afterEach, isDiskSick, isStarved, lostType, travel }: MembersPlan,
) {
  const members: SchedulerMember[] = [];
  const runtimes: SimulatedRuntime[] = [];
  const disks = [new MemoryDisk(), new MemoryDisk(), new MemoryDisk()];
  const engines = disks.map((disk) => new MemoryEngine(disk));
  const network: MemberNetwork = {
    async send(address, clusterId, messages) {
      await travel();
      const arrived = messages.filter(({ type }) => type !== lostType);
      members[Number.parseInt(address.slice(1), 10)]?.receive(clusterId, arrived);
      return true;
    },
  };
  for (const [at, engine] of engines.entries()) {
    const address = `m${at}:1`;
    const invitation = members[0] && (await answer(world, members[0].membership.addMember('m', address, false)));
    const own = { name: 'm', address, engine, runtime: world.createRuntime(address) };
    runtimes.push(own.runtime);
    members.push(
      await SchedulerMember.open({
        ...own,
        network,
        invitation,
        isDiskSick: () => isDiskSick?.(at) === true,
        isStarved: () => isStarved?.(at) === true,
      }),
    );
    await afterEach(members[0]!);
  }
  return { disks, engines, members, runtimes };
}
