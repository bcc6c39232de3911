import { createRawClient } from '@flotilla/client';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { MockScheduler } from '@flotilla/scheduler-client';
import { expect, it, onTestFinished } from 'vitest';
import { grpcProxy } from '../../test-harness/test/grpc-proxy.ts';
import { createTinyKvService, startGrpcServer } from '../src/index.ts';
import { FakeStore, testContext } from './fake-store.ts';
import { testServerConfig as config } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });

it.each(['frames', 'gRPC'])('tells a write over %s that a starting node has not begun with it', async (way) => {
  const store = new FakeStore(1);
  const server = await startGrpcServer({ services: [], awaitsMore: true, listen: ':0', config, runtime });
  const own = `127.0.0.1:${server.address.port}`;
  const address = way === 'frames' ? own : await grpcProxy(own);
  const scheduler = new MockScheduler(runtime, { clusterId: store.clusterId });
  const { peer: leader, regionEpoch, regionId } = testContext;
  const region = metapb.Region.create({ id: regionId, regionEpoch, peers: [leader] });
  scheduler.bootstrap(metapb.Store.create({ id: 1, address }), region);
  scheduler.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create({ region, leader }));
  const parts = { schedulerClient: scheduler.createClient(), runtime, config: { maxAttempts: 3 } };
  const client = createRawClient(parts);
  onTestFinished(async () => {
    client.close();
    await server.close();
  });
  const put = () => client.put(Buffer.from('a'), Buffer.from('1'));

  await expect(put()).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringMatching(/^put: store 1 cannot be reached/),
  });
  server.serveMore({ services: [createTinyKvService({ store, config, runtime })] });
  await put();
  expect(store.data.size).toBe(1);
});
