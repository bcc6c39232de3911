import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Invitation } from '../src/member/membership-changes.ts';
import { type MemberNetwork, SchedulerMember } from '../src/member/scheduler-member.ts';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { answer, key, noKey, openCore, region, store } from './fixtures.ts';

const nobody: MemberNetwork = { send: async () => false };

let world: SimulatedWorld;
let runtime: ReturnType<SimulatedWorld['createRuntime']>;
let disk: MemoryDisk;

beforeEach(() => {
  world = new SimulatedWorld(7);
  runtime = world.createRuntime('scheduler');
  disk = new MemoryDisk();
});

/** Opens a member after a power cut. */
function open(invitation?: Invitation): Promise<SchedulerMember> {
  disk.crash();
  const engine = new MemoryEngine(disk);
  return SchedulerMember.open({ engine, runtime, name: 'a', address: 'a:1', network: nobody, invitation });
}

/** Opens a member that has no others, and waits until it leads. */
async function lead(): Promise<SchedulerCore> {
  const member = await open();
  await world.runUntil(() => member.core !== undefined, 10_000);
  return member.core as SchedulerCore;
}

describe('the database of a scheduler without members', () => {
  test('is taken over whole, whenever the power fails', async () => {
    const { core: former } = await openCore(runtime, disk);
    await former.bootstrap(store(1), region());
    await former.updateGcSafePoint(17);
    const [id, timestamp] = [await former.ids.allocate(), await former.timestamps.allocate()];
    await former.close();
    for (let restarts = 0; restarts < 3; restarts += 1) {
      const core = await lead();
      expect(core.clusterId).toBe(former.clusterId);
      expect(core.getStore(1)?.store).toEqual(store(1));
      expect(core.getRegion(key('k'))?.region).toEqual(region());
      expect(core.getGcSafePoint()).toBe(17);
      expect(await core.ids.allocate()).toBeGreaterThan(id);
      expect((await answer(world, core.timestamps.allocate())).physical).toBeGreaterThan(timestamp.physical);
    }
  });

  test('belongs to members from then on', async () => {
    await (await openCore(runtime, disk)).core.close();
    await lead();
    disk.crash();
    const engine = new MemoryEngine(disk);
    await expect(SchedulerCore.open({ engine, runtime })).rejects.toMatchObject({ code: 'formatVersionMismatch' });
  });

  test('cannot join another cluster', async () => {
    await (await openCore(runtime, disk)).core.close();
    const invitation = { clusterId: 5, memberId: 2, members: [] };
    await expect(open(invitation)).rejects.toMatchObject({ code: 'otherCluster' });
  });
});

test('a member that restarts before it has got the state still knows the cluster that invited it', async () => {
  const members = [1, 2].map((memberId) => schedulerpb.Member.create({ memberId }));
  await open({ clusterId: 5, memberId: 2, members });
  expect((await open()).clusterId).toBe(5);
});

test('a member whose database turns out damaged fails, and still tells what it knew', async () => {
  const member = await open();
  await world.runUntil(() => member.core !== undefined, 10_000);
  const known = [member.ancestry, member.timestampLeadMs];
  disk.damage.add({ file: '000042.ldb', reason: 'a test', range: { start: noKey, end: noKey } });
  expect([member.ancestry, member.timestampLeadMs]).toEqual(known);
  expect(member.failure).toMatchObject({ code: 'engineCorrupted' });
});

test('a member that fails while it does not lead has no scheduler, and can be closed', async () => {
  const members = [1, 2, 3].map((memberId) => schedulerpb.Member.create({ memberId }));
  const member = await open({ clusterId: 5, memberId: 2, members });
  disk.damage.add({ file: '000042.ldb', reason: 'a test', range: { start: noKey, end: noKey } });
  expect(member.timestampLeadMs).toBe(0);
  expect(member.failure).toMatchObject({ code: 'engineCorrupted' });
  expect(member.core).toBeUndefined();
  await world.advance(5_000);
  await member.close();
});
