import { metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { listStores } from '../src/service/cluster-members.ts';

test('a store whose address another has taken over is listed without a URL', async () => {
  const stores = [metapb.Store.create({ id: 1 }), metapb.Store.create({ id: 7, address: 'one:2380' })];
  expect(await listStores({ getAllStores: async () => stores }, 'https')).toMatchObject([
    { name: 'store-1', peerURLs: [], clientURLs: [] },
    { name: 'store-7', peerURLs: ['https://one:2380'], clientURLs: ['https://one:2380'] },
  ]);
});
