import { flotillapb, metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, it } from 'vitest';
import { createAdminService } from '../src/index.ts';
import { callService } from './call-service.ts';
import { FakeStore, testPeer } from './fake-store.ts';
import { testServerConfig } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
const { Matched, Unknown } = flotillapb.RegionHashState;

function regionHash(store: FakeStore, request: Partial<flotillapb.RegionHashRequest>) {
  const describe = () => metapb.Store.create({ id: 1 });
  const config = testServerConfig;
  const service = createAdminService({ store, describe, startTimeMs: 5, version: '1', config, runtime });
  return callService(service, flotillapb.Admin.regionHash, flotillapb.RegionHashRequest.create(request));
}

it('tells the hash that a store has of a region, after a new check when asked', async () => {
  const store = new FakeStore();
  expect(await regionHash(store, { regionId: 1 })).toEqual({
    regionError: undefined,
    hashes: [flotillapb.RegionHash.create({ regionId: 1, peer: testPeer, state: Unknown })],
  });
  store.hash = flotillapb.RegionHash.create({ regionId: 1, peer: testPeer, index: 9, state: Matched });
  expect((await regionHash(store, { regionId: 1, compute: true })).hashes).toEqual([store.hash]);
});

it('tells why there is no hash', async () => {
  const store = new FakeStore();
  const unknown = await regionHash(store, { regionId: 7 });
  expect(unknown).toMatchObject({ hashes: [], regionError: { regionNotFound: { regionId: 7 } } });
  store.refuseWith = { notLeader: { regionId: 1, leader: undefined } };
  const refused = await regionHash(store, { regionId: 1, compute: true });
  expect(refused).toMatchObject({ hashes: [], regionError: { notLeader: { regionId: 1 } } });
});
