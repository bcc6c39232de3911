import { createRawClient, type RawClient } from '@flotilla/client';
import {
  eraftpb,
  flotillapb,
  type MethodDefinition,
  metapb,
  raft_serverpb,
  schedulerpb,
  tinykvpb,
} from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { type NodeStatus, waitUntil } from '@flotilla/test-harness';
import { Client, credentials, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { asBuffer, Connection } from '../src/from-checkout.ts';

const raftOpening = Buffer.from('FLOTILLA-RAFT/1\n');
const key = Buffer.from('k');
const runtime = createSystemRuntime({ logger: silentLogger });
const stranger = metapb.Peer.create({ id: 9_999, storeId: 99 });
const huge = { confVer: 2 ** 50, version: 2 ** 50 };

describe.each([1, 3])('one bad message to a cluster of %i', (count) => {
  let cluster: CommandCluster;
  let scheduler: GrpcSchedulerClient;
  let client: RawClient;
  beforeAll(async () => {
    cluster = await CommandCluster.start(count);
    scheduler = await GrpcSchedulerClient.connect({ endpoints: [cluster.schedulerAddress], runtime });
    client = createRawClient({ schedulerClient: scheduler, runtime });
    await client.put(key, Buffer.from('before'));
  }, 120_000);
  afterAll(async () => {
    await client?.close();
    await scheduler?.close();
    await cluster?.close();
  });

  /** Sends one message on a stream of its own to a node, and answers with what status that ended. */
  function send(
    node: number,
    { path }: Pick<MethodDefinition<unknown, unknown>, 'path'>,
    bytes: Uint8Array,
  ): Promise<status> {
    const client = new Client(cluster.processes.planOf(node).listen, credentials.createInsecure());
    const call = client.makeBidiStreamRequest(path, (each: Uint8Array) => asBuffer(each), asBuffer);
    // The status tells of errors too; without a listener they would end the process.
    call.on('error', () => {});
    call.resume();
    call.end(bytes);
    return new Promise((resolve) => {
      call.on('status', ({ code }) => {
        client.close();
        resolve(code);
      });
    });
  }

  /** Every node runs, has its replicas, and serves what was written and what is written now. */
  async function expectUnharmed(peers: readonly metapb.Peer[]): Promise<void> {
    expect(Buffer.from((await client.get(key)) ?? []).toString()).toBe('before');
    await client.put(Buffer.from('later'), key, { timeoutMs: 20_000 });
    expect(await replicas()).toEqual(peers);
  }

  /** The replicas of the region of `k`, which every node has. */
  async function replicas(): Promise<readonly metapb.Peer[]> {
    const { region } = (await scheduler.getRegion(Buffer.from('rk')))!;
    // `statuses` would leave out a node that is slow to answer.
    for (const { http } of cluster.processes.plans) {
      const response = await fetch(`http://${http}/status`);
      expect(response.status).toBe(200);
      const { regions } = (await response.json()) as NodeStatus;
      expect(regions.map((one) => one.region.id)).toContain(region.id);
    }
    return region.peers;
  }

  test('of raft, in the name of a stranger or with a term near 2^53, takes no region away', async () => {
    const peers = await replicas();
    const { region } = (await scheduler.getRegion(Buffer.from('rk')))!;
    for (const node of cluster.processes.plans.keys()) {
      const storeId = await storeOf(node);
      const toPeer = peers.find((peer) => peer.storeId === storeId)!;
      const other = peers.find((peer) => peer.storeId !== storeId) ?? stranger;
      const raft = { msgType: eraftpb.MessageType.MsgHeartbeat, term: 2 ** 53 - 2 };
      const messages = [
        { fromPeer: other, toPeer, message: eraftpb.Message.create({ ...raft, from: other.id, to: toPeer.id }) },
        { fromPeer: stranger, toPeer: { ...toPeer, id: 8_888 }, message: eraftpb.Message.create({ ...raft, term: 9 }) },
        { fromPeer: stranger, toPeer, isTombstone: true },
      ].map((fields) => raft_serverpb.RaftMessage.create({ ...fields, regionId: region.id, regionEpoch: huge }));
      const patience = { connectTimeoutMs: 60_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
      const address = cluster.processes.planOf(node).listen;
      const connection = new Connection({ address, clusterId: scheduler.clusterId, ...patience, runtime });
      const { promise: ended, resolve: onEnd } = Promise.withResolvers();
      const stream = await connection.oneWayBatches(flotillapb.RaftMessageBatch, raftOpening, { onEnd });
      stream.write({ messages });
      stream.end();
      expect(await ended).toBeUndefined();
      connection.close();
    }
    await expectUnharmed(peers);
  });

  test('to the scheduler, with a huge epoch, hides no region', async () => {
    const peers = await replicas();
    const { leader, region } = (await scheduler.getRegion(Buffer.from('rk')))!;
    for (const sender of [leader, stranger]) {
      const before = await refusedHeartbeats();
      scheduler.regionHeartbeat(
        schedulerpb.RegionHeartbeatRequest.create({
          header: { clusterId: scheduler.clusterId },
          region: { ...region, regionEpoch: huge },
          leader: sender,
          term: 2 ** 40,
        }),
      );
      await waitUntil('the refusal of the heartbeat', async () => (await refusedHeartbeats()) > before);
    }
    await expectUnharmed(peers);
  });

  test('full of tiny commands gets one refusal, at once', async () => {
    const peers = await replicas();
    for (const node of cluster.processes.plans.keys()) {
      for (const bytes of [64 * 1024, 1024 * 1024]) {
        const tiny = Buffer.alloc(bytes, Buffer.from([0x0a, 0x00]));
        expect(await send(node, flotillapb.Commands.run, tiny)).toBe(status.INVALID_ARGUMENT);
      }
    }
    await expectUnharmed(peers);
  });

  test('between stores that names no cluster is not taken in', async () => {
    const peers = await replicas();
    for (const node of cluster.processes.plans.keys()) {
      expect(await send(node, tinykvpb.TinyKv.snapshot, new Uint8Array())).toBe(status.FAILED_PRECONDITION);
    }
    await expectUnharmed(peers);
  });

  async function refusedHeartbeats(): Promise<number> {
    const response = await fetch(`http://${cluster.processes.scheduler.http}/status`);
    return ((await response.json()) as { readonly heartbeatsRefused: number }).heartbeatsRefused;
  }

  async function storeOf(node: number): Promise<number | undefined> {
    const { listen } = cluster.processes.planOf(node);
    return (await scheduler.getAllStores()).find(({ address }) => address === listen)?.id;
  }
});
