import { metapb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import { judgeMember, MemberCheck } from '../../src/scheduler-worker/member-check.ts';

const ask = { regionId: 1, peerId: 5, confVer: 7, starts: [] };

function found(confVer: number, ...ids: readonly number[]) {
  const peers = ids.map((id) => metapb.Peer.create({ id, storeId: id }));
  return { region: metapb.Region.create({ id: 1, peers, regionEpoch: { confVer, version: 1 } }), leader: undefined };
}

describe('a peer that asks whether it is still a member', () => {
  it('is told no only by a picture that is later than its own', () => {
    expect(judgeMember(ask, found(8, 1, 2))).toEqual({ type: 'noMember', epoch: { confVer: 8, version: 1 } });
    expect(judgeMember(ask, found(7, 1, 2))).toEqual({ type: 'unknown' });
    expect(judgeMember(ask, found(6, 1, 2))).toEqual({ type: 'unknown' });
    expect(judgeMember(ask, undefined)).toEqual({ type: 'unknown' });
    expect(judgeMember(ask, found(9, 1, 5))).toEqual({ type: 'member' });
  });

  it('is told that its region is gone only when later regions hold every key at which the region may begin', () => {
    const starts = ['m', 'c'].map((key) => ({ key: Buffer.from(key), version: 4 }));
    const holder = (id: number, version: number) => {
      return { region: metapb.Region.create({ id, regionEpoch: { confVer: 1, version } }), leader: undefined };
    };
    const judge = (second?: ReturnType<typeof holder>) =>
      judgeMember({ ...ask, starts }, undefined, [holder(2, 5), second]).type;
    expect(judge(holder(3, 5))).toBe('noMember');
    expect(judge(holder(3, 4))).toBe('unknown');
    expect(judge(holder(ask.regionId, 5))).toBe('unknown');
    expect(judge(undefined)).toBe('unknown');
  });
});

it('all peers get their answer when more ask at once than requests may be under way', async () => {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  let underWay = 0;
  let most = 0;
  const getRegionById = async () => {
    underWay += 1;
    most = Math.max(most, underWay);
    await runtime.timers.sleep(10);
    underWay -= 1;
    return found(8, 1, 2);
  };
  const answered: number[] = [];
  const check = new MemberCheck({
    client: { getRegionById } as never,
    runtime,
    onNoMember: ({ regionId }) => answered.push(regionId),
  });
  const regionIds = Array.from({ length: 100 }, (_, number) => number + 1);
  for (const regionId of regionIds) void check.ask({ ...ask, regionId });
  await world.advance(1_000);
  expect(answered).toEqual(regionIds);
  expect(most).toBe(16);
});
