import { metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { planOrder } from '../src/region-order.ts';
import { key, peer, region } from './fixtures.ts';

const peers = [peer(101, 1), peer(102, 2), peer(103, 3)];
const view = { region: region({ peers }), leader: peers[0], downPeers: [], pendingPeers: [], isReported: true };
const remove = (storeId: number, changed: object): (() => unknown) => {
  const find = () => undefined;
  return () => planOrder({ type: 'removePeer', peer: { storeId } }, { ...view, ...changed } as never, find);
};

test('a removal that would cost the majority says which replica is missing', () => {
  const downPeers = [{ peer: peers[2], downSeconds: 40 }];
  expect(remove(2, { downPeers })).toThrow(/no majority: the replica on store 3 does not answer/);
  expect(remove(2, { pendingPeers: [peers[2]] })).toThrow(/no majority.* store 3 /);
  // The missing one itself may go, and a learner costs nothing.
  expect(remove(3, { downPeers })()).toHaveLength(2);
  const learner = { ...peer(104, 4), role: metapb.PeerRole.Learner };
  expect(remove(4, { downPeers, region: region({ peers: [...peers, learner] }) })()).toHaveLength(2);
});

test('a split that no leader would carry out is refused with its cause', () => {
  const split = (keys: Uint8Array[], changed: object = {}) => {
    return () => planOrder({ type: 'splitRegion', keys }, { ...view, ...changed } as never, () => undefined);
  };
  expect(split([], { neverMerges: true })).toThrow(/region 100 cannot be split: it holds the data of a state machine/);
  const keys = Array.from({ length: 257 }, (_, number) => key(`k${1000 + number}`));
  expect(split(keys)).toThrow('a split takes at most 256 keys, not 257');
  expect(split(keys.slice(1))()).toHaveLength(1);
});
