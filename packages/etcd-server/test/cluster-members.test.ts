import { metapb, schedulerpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { membersOf } from '../src/service/cluster-members.ts';

const started = (id: number, address: string, votes = true) =>
  schedulerpb.RosterMember.create({ id, store: metapb.Store.create({ id, address }), votes });

test('a store whose address another has taken over is listed without a URL', () => {
  expect(membersOf({ isEtcdCluster: false, members: [started(1, ''), started(7, 'one:2380')] }, 'https')).toMatchObject(
    [
      { name: 'store-1', peerURLs: [], clientURLs: [] },
      { name: 'store-7', peerURLs: ['https://one:2380'], clientURLs: ['https://one:2380'] },
    ],
  );
});

test.each([true, false])('a store without a vote is a learner only in an etcd cluster: %s', (isEtcdCluster) => {
  const [member] = membersOf({ isEtcdCluster, members: [started(1, 'one:2380', false)] }, 'http');
  expect(member?.isLearner).toBe(isEtcdCluster);
});
