import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { firstValueFrom } from 'rxjs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { resolveTestNames } from '../../test-harness/test/moving-name.ts';
import { until } from '../../test-harness/test/until.ts';
import { leaderTrailers } from '../src/leader-hint.ts';
import { resolveGrpcSchedulerClientConfig } from '../src/remote/grpc-client-config.ts';
import { GrpcSchedulerClient } from '../src/remote/grpc-scheduler-client.ts';
import { SchedulerConnection } from '../src/remote/scheduler-connection.ts';
import { SchedulerError } from '../src/scheduler-error.ts';
import { clusterId, connectTo, deadAddress, FakeScheduler, runtime } from './fake-scheduler.ts';

const { Scheduler, ErrorType } = schedulerpb;
const noKey = new Uint8Array(0);
const store = metapb.Store.create({ id: 1, address: 'a:1' });
const region = metapb.Region.create({ id: 100, peers: [metapb.Peer.create({ id: 101, storeId: 1 })] });

describe('connecting', () => {
  test('learns the cluster id from the first scheduler that answers', async () => {
    const { address } = await new FakeScheduler().start();
    expect((await connectTo([deadAddress, address])).clusterId).toBe(clusterId);
  });

  test('asks a scheduler that knows no frames over gRPC', async () => {
    const { address } = await new FakeScheduler().on(Scheduler.allocID, 'allocID', () => ({ id: 5 })).start();
    const client = await GrpcSchedulerClient.connect({ endpoints: [address], runtime });
    onTestFinished(() => client.close());
    expect([client.clusterId, await client.allocId()]).toEqual([clusterId, 5]);
  });

  test('gives up after its time', async () => {
    await expect(connectTo([deadAddress], { connectTimeoutMs: 30 })).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('stops when the caller gives up', async () => {
    const controller = new AbortController();
    const connecting = GrpcSchedulerClient.connect({ endpoints: [deadAddress], runtime, signal: controller.signal });
    controller.abort();
    await expect(connecting).rejects.toMatchObject({ code: 'cancelled' });
  });

  test.each([[[]], [['nowhere']], [['host:0']], [['http://host:1']], [['host:99999']]])(
    'refuses %j',
    async (endpoints) => {
      await expect(connectTo(endpoints)).rejects.toMatchObject({ code: 'invalidArgument', message: /^endpoints/ });
    },
  );

  test('refuses a configuration with every reason', () => {
    const partial = { maxAttempts: 0, backoffInitialMs: 50, backoffMaxMs: 10 };
    expect(() => resolveGrpcSchedulerClientConfig(partial)).toThrow(/maxAttempts.*backoffMaxMs/);
  });
});

describe('the way to a scheduler', () => {
  test('is direct, whatever proxy the environment names for the internet', async () => {
    vi.stubEnv('http_proxy', `http://${deadAddress}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { address } = await new FakeScheduler().start();
    expect((await connectTo([address])).clusterId).toBe(clusterId);
  });

  test('is found again when the scheduler comes back elsewhere behind its name and nobody answers where it was', async () => {
    let address = '127.0.0.1';
    resolveTestNames(() => address);
    // Takes connections and says nothing, as a network does where nobody is.
    const silent = createServer(() => {});
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => {
      silent.close();
    });
    const { port } = silent.address() as AddressInfo;
    const connecting = connectTo([`scheduler.test:${port}`], { requestTimeoutMs: 100 });
    await once(silent, 'connection');
    await new FakeScheduler().start(`127.0.0.2:${port}`);
    address = '127.0.0.2';
    expect((await connecting).clusterId).toBe(clusterId);
  });
});

describe('a call', () => {
  test('that is not answered ends with its deadline', async () => {
    const fake = await new FakeScheduler().on(Scheduler.allocID, 'allocID', () => undefined).start();
    const client = await connectTo([fake.address], { requestTimeoutMs: 40, maxAttempts: 3 });
    await expect(client.allocId()).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('counts each attempt that ends with its deadline', async () => {
    let attempts = 0;
    const fake = await new FakeScheduler()
      .on(Scheduler.allocID, 'allocID', () => {
        attempts += 1;
        return 'timeIsOver';
      })
      .start();
    const client = await connectTo([fake.address], { requestTimeoutMs: 60_000, maxAttempts: 3 });
    await expect(client.allocId()).rejects.toMatchObject({ code: 'unavailable' });
    expect(attempts).toBe(3);
  });

  test('ends with cancelled or closed while it is under way', async () => {
    const controller = new AbortController();
    const arrivals: (() => void)[] = [() => controller.abort(), () => void client.close()];
    const fake = await new FakeScheduler()
      .on(Scheduler.allocID, 'allocID', () => {
        arrivals.shift()?.();
        return undefined;
      })
      .start();
    const client = await connectTo([fake.address]);
    await expect(client.allocId(controller.signal)).rejects.toMatchObject({ code: 'cancelled' });
    await expect(client.allocId()).rejects.toMatchObject({ code: 'closed' });
  });

  test('goes on at the next scheduler when one is gone', async () => {
    const fake = await new FakeScheduler().on(Scheduler.allocID, 'allocID', () => ({ id: 5 })).start();
    const client = await connectTo([fake.address, deadAddress]);
    expect([await client.allocId(), await client.allocId()]).toEqual([5, 5]);
  });

  test.each([
    [ErrorType.NOT_BOOTSTRAPPED, 'notBootstrapped'],
    [ErrorType.ALREADY_BOOTSTRAPPED, 'alreadyBootstrapped'],
    [ErrorType.STORE_TOMBSTONE, 'storeTombstone'],
    [ErrorType.REGION_NOT_FOUND, 'regionNotFound'],
    [ErrorType.INCOMPATIBLE_VERSION, 'unknown'],
    [ErrorType.UNKNOWN, 'unknown'],
    [77 as schedulerpb.ErrorType, 'unknown'],
  ])('whose header tells of error %d rejects with %s, once', async (type, code) => {
    let attempts = 0;
    const fake = await new FakeScheduler()
      .on(Scheduler.putStore, 'putStore', () => {
        attempts += 1;
        return { header: { clusterId, error: { type, message: 'why' } } };
      })
      .start();
    const client = await connectTo([fake.address]);
    await expect(client.putStore(store)).rejects.toMatchObject({ code, message: 'why' });
    expect(attempts).toBe(1);
  });

  test('a scan takes as many calls as there are pages', async () => {
    const all = Array.from({ length: 2500 }, (_, position) =>
      metapb.Region.create({ id: position + 1, startKey: pageKey(position), endKey: pageKey(position + 1) }),
    );
    const fake = await new FakeScheduler()
      .on(Scheduler.scanRegions, 'scanRegions', ({ startKey, limit }) => {
        const from = startKey.length === 0 ? 0 : Buffer.from(startKey).readUInt32BE();
        const regions = all.slice(from, from + limit);
        return { regions, leaders: regions.map(({ id }) => metapb.Peer.create({ id: id % 2, storeId: 1 })) };
      })
      .start();
    const client = await connectTo([fake.address]);
    const found = await client.scanRegions(noKey, noKey, Number.POSITIVE_INFINITY);
    expect(found.map((entry) => entry.region.id)).toEqual(all.map(({ id }) => id));
    expect([found[0]?.leader?.id, found[1]?.leader]).toEqual([1, undefined]);
    expect(await client.scanRegions(noKey, noKey, 1500)).toHaveLength(1500);
    expect(await client.scanRegions(noKey, pageKey(1024), 9000)).toHaveLength(1024);
  });

  function pageKey(position: number): Uint8Array {
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32BE(position);
    return bytes;
  }
});

describe('a bootstrap that takes effect without an answer', () => {
  test.each([
    ['ours', region.id, 'bootstrapped'],
    ['of another store that was quicker', 999, 'alreadyBootstrapped'],
  ] as const)('is told by the first region: %s', async (_, firstRegionId, outcome) => {
    let requests = 0;
    const fake = await new FakeScheduler()
      .on(Scheduler.bootstrap, 'bootstrap', () => {
        requests += 1;
        return 'timeIsOver';
      })
      .on(Scheduler.isBootstrapped, 'isBootstrapped', () => ({ bootstrapped: requests > 0 }))
      .on(Scheduler.getRegionByID, 'getRegionByID', ({ regionId }) => ({
        region: regionId === firstRegionId ? region : undefined,
      }))
      .start();
    const client = await connectTo([fake.address], { requestTimeoutMs: 60_000 });
    expect(await client.bootstrap(store, region)).toBe(outcome);
    expect(requests).toBe(1);
  });

  test('is asked for again when it did not take effect', async () => {
    let requests = 0;
    const fake = await new FakeScheduler()
      .on(Scheduler.bootstrap, 'bootstrap', () => {
        requests += 1;
        return requests === 1 ? 'timeIsOver' : {};
      })
      .on(Scheduler.isBootstrapped, 'isBootstrapped', () => ({ bootstrapped: false }))
      .start();
    const client = await connectTo([fake.address], { requestTimeoutMs: 60_000 });
    expect(await client.bootstrap(store, region)).toBe('bootstrapped');
    expect(requests).toBe(2);
  });
});

describe('region heartbeats', () => {
  const heartbeat = (id: number, version: number) =>
    schedulerpb.RegionHeartbeatRequest.create({ region: { ...region, id, regionEpoch: { version, confVer: 1 } } });

  test('go on over a new stream when the scheduler ends one, each with the cluster id', async () => {
    const seen: (readonly [number | undefined, number | undefined])[] = [];
    const fake = await new FakeScheduler()
      .onHeartbeats((call) => {
        // A second heartbeat may come before the end has left. After a write behind `end`, grpc-js would never end the stream.
        call.once('data', (request: schedulerpb.RegionHeartbeatRequest) => {
          seen.push([request.header?.clusterId, request.region?.id]);
          call.write(schedulerpb.RegionHeartbeatResponse.create({ regionId: request.region?.id ?? 0 }));
          call.end();
        });
      })
      .start();
    const client = await connectTo([fake.address]);
    const answered = new Set<number>();
    client.regionHeartbeatResponses.subscribe(({ regionId }) => answered.add(regionId));
    for (const id of [1, 2, 3]) {
      // As a store does: one that goes down with its stream is said again.
      await until(() => {
        if (!answered.has(id)) client.regionHeartbeat(heartbeat(id, 1));
        return answered.has(id);
      });
    }
    expect(new Set(seen.map(([cluster]) => cluster))).toEqual(new Set([clusterId]));
    expect([...answered]).toEqual([1, 2, 3]);
  });

  test('that were refused are counted and not handed on', async () => {
    const error = { type: ErrorType.UNKNOWN, message: 'staleEpoch' };
    const fake = await new FakeScheduler()
      .onHeartbeats((call) => {
        call.on('data', ({ region: reported }: schedulerpb.RegionHeartbeatRequest) => {
          const header = { clusterId, error: reported?.id === 1 ? error : undefined };
          call.write(schedulerpb.RegionHeartbeatResponse.create({ header, regionId: reported?.id ?? 0 }));
        });
      })
      .start();
    const client = await connectTo([fake.address]);
    const answer = firstValueFrom(client.regionHeartbeatResponses);
    client.regionHeartbeat(heartbeat(1, 1));
    client.regionHeartbeat(heartbeat(2, 1));
    expect((await answer).regionId).toBe(2);
    expect(client.heartbeatCounts).toEqual({ sent: 2, dropped: 0, refused: 1 });
  });
});

test('a call goes at once to the leader that a refusal names, but pauses where members name each other', async () => {
  const connection = new SchedulerConnection(['a:1', 'b:1'], runtime, resolveGrpcSchedulerClientConfig({}));
  onTestFinished(() => connection.close());
  const events: string[] = [];
  vi.spyOn(connection, 'pause').mockImplementation(async (pauses) => void events.push(`pause ${pauses}`));
  const hints = ['b:1', 'a:1', undefined, 'b:1'];
  await connection.repeat(undefined, async () => {
    events.push('attempt');
    if (hints.length === 0) return;
    const cause = Object.assign(new Error('refused'), { trailers: leaderTrailers(hints.shift()) });
    throw new SchedulerError('unavailable', 'this member does not lead', { cause });
  });
  expect(events).toEqual(['attempt', 'attempt', 'pause 1', 'attempt', 'pause 2', 'attempt', 'attempt']);
});
