import { LoadBalanceStrategy } from '@flotilla/coordination/directory';
import { Client, credentials, Server, ServerCredentials, type ServerUnaryCall } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  createDiscoveryClient,
  type DiscoveryClient,
  type DiscoveryClientOptions,
} from '../src/client/discovery-client.ts';
import { startNode } from './running-node.ts';

/** A busy machine takes its time. */
const patience = { timeout: 20_000 };

function open(options: DiscoveryClientOptions): DiscoveryClient {
  const client = createDiscoveryClient(options);
  onTestFinished(() => client.close());
  return client;
}

async function write(address: string, name: string, form: Record<string, string>): Promise<unknown> {
  const body = new URLSearchParams({ env: 'dev', zone: 'zone01', appid: 'shop.cart', ...form });
  return (await fetch(`http://${address}/discovery/${name}`, { method: 'POST', body })).json();
}

const idsOf = (list: { readonly instances: readonly { readonly instanceId: string }[] }): string[] =>
  list.instances.map(({ instanceId }) => instanceId);

describe('an application', () => {
  it('registers, is found and followed, and is gone once it closes', async () => {
    const { address } = await startNode();
    const client = open({ nodes: [address] });
    expect(idsOf(await client.discover('shop.cart'))).toEqual([]);
    const first = await client.register({ name: 'shop.cart', instanceId: 'cart-1', address: '10.0.0.5:9000' });
    const watch = client.watch('shop.cart');
    expect(await watch.next()).toMatchObject({
      value: { instances: [{ instanceId: 'cart-1', address: '10.0.0.5:9000', metadata: { zone: 'zone01' } }] },
    });
    const second = await client.register({ name: 'shop.cart', instanceId: 'cart-2', address: '10.0.0.6:9000' });
    expect(idsOf((await watch.next()).value)).toEqual(['cart-1', 'cart-2']);
    await second.close();
    expect(idsOf((await watch.next()).value)).toEqual(['cart-1']);
    expect(first.isRegistered).toBe(true);
  });

  it('stays registered when the registry forgets it', async () => {
    const { address } = await startNode();
    const client = open({ nodes: [address], renewMs: 20 });
    await client.register({ name: 'shop.cart', instanceId: 'cart-1', address: '10.0.0.5:9000' });
    expect(await write(address, 'cancel', { hostname: 'cart-1' })).toMatchObject({ code: 0 });
    const watch = client.watch('shop.cart');
    for await (const list of watch) if (list.instances.length === 1) break;
  });

  it('keeps its last list when everybody has left, and says so', async () => {
    const { address, node } = await startNode();
    const client = open({ nodes: [address] });
    const only = await client.register({ name: 'shop.cart', instanceId: 'cart-1', address: '10.0.0.5:9000' });
    const watch = client.watch('shop.cart');
    await watch.next();
    await vi.waitUntil(() => node.status().polls === 1, patience);
    await only.close();
    expect((await watch.next()).value).toMatchObject({ isProtected: true, instances: [{ instanceId: 'cart-1' }] });
  });

  it('changes nodes when one fails, and keeps what it knows when all do', async () => {
    const first = await startNode();
    const second = await startNode({ nodes: [first.address] });
    await vi.waitUntil(() => first.node.status().peers.length === 1, patience);
    const client = open({ nodes: [first.address, '127.0.0.1:1'] });
    await client.register({ name: 'shop.cart', instanceId: 'cart-1', address: '10.0.0.5:9000' });
    const watch = client.watch('shop.cart');
    await watch.next();
    // Nodes pass a write on after they have answered it.
    await vi.waitUntil(() => [...second.node.apps()].some(({ appid }) => appid === 'shop.cart'), patience);
    await first.stop();
    expect(
      await write(second.address, 'register', { hostname: 'cart-2', status: '1', addrs: 'grpc://b:1' }),
    ).toMatchObject({ code: 0 });
    // The client fetches the list anew from the second node, which may answer before or after that write.
    let { value } = await watch.next();
    if (idsOf(value).join() === 'cart-1' && !value.isStale) ({ value } = await watch.next());
    expect(idsOf(value)).toEqual(['cart-1', 'cart-2']);
    await second.stop();
    expect((await watch.next()).value).toMatchObject({ isStale: true, instances: [{}, {}] });
  });

  it('learns that a service does not exist in an env other than that of the nodes', async () => {
    const { address } = await startNode();
    const client = open({ nodes: [address], env: 'prod' });
    expect(idsOf(await client.discover('shop.cart'))).toEqual([]);
    expect(await client.choose('shop.cart')).toBeUndefined();
    await client.register({ name: 'shop.cart', instanceId: 'cart-1', address: '10.0.0.5:9000' });
    await expect.poll(() => client.choose('shop.cart'), patience).toMatchObject({ instanceId: 'cart-1' });
  });

  it('discovers fresh lists without a watch, and the last one when no node answers', async () => {
    const { address, stop } = await startNode();
    const client = open({ nodes: [address] });
    await write(address, 'register', { hostname: 'cart-1', status: '1', addrs: 'grpc://a:1' });
    expect(idsOf(await client.discover('shop.cart'))).toEqual(['cart-1']);
    await write(address, 'register', { hostname: 'cart-2', status: '1', addrs: 'grpc://b:1' });
    expect(await client.discover('shop.cart')).toMatchObject({ isStale: false, instances: [{}, {}] });
    await stop();
    expect(await client.discover('shop.cart')).toMatchObject({ isStale: true, instances: [{}, {}] });
  });

  it('leaves nothing registered when its signal has aborted, or it closes while it registers', async () => {
    const { address } = await startNode();
    const client = open({ nodes: [address] });
    const cart = { name: 'shop.cart', instanceId: 'cart-1', address: '10.0.0.5:9000' };
    await expect(client.register(cart, { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'cancelled' });
    await Promise.all([expect(client.register(cart)).rejects.toMatchObject({ code: 'closed' }), client.close()]);
    expect(await write(address, 'renew', { hostname: 'cart-1' })).toMatchObject({ code: -404 });
  });

  it('is told what is wrong with what it registers, and that nobody answers', async () => {
    const { address } = await startNode();
    const client = open({ nodes: [address] });
    const unnamed = client.register({ name: '', instanceId: 'cart-1', address: '10.0.0.5:9000' });
    await expect(unnamed).rejects.toMatchObject({ code: 'validation', message: 'appid is missing' });
    const lost = open({ nodes: ['127.0.0.1:1'] });
    await expect(lost.discover('shop.cart')).rejects.toMatchObject({ code: 'connection' });
    expect(() => open({ nodes: [] })).toThrow('name at least one node');
  });

  it('chooses instances of its own zone by their weights', async () => {
    const { address } = await startNode();
    for (const [hostname, zone, weight] of [
      ['a', 'zone01', 1],
      ['b', 'zone01', 3],
      ['c', 'zone02', 9],
    ] as const) {
      const metadata = JSON.stringify({ weight });
      await write(address, 'register', { hostname, zone, status: '1', addrs: 'grpc://10.0.0.5:9000', metadata });
    }
    const client = open({ nodes: [address] });
    const counts: Record<string, number> = {};
    for (let calls = 0; calls < 40; calls += 1) {
      const { instanceId = '' } = (await client.choose('shop.cart')) ?? {};
      counts[instanceId] = (counts[instanceId] ?? 0) + 1;
    }
    expect(counts).toEqual({ a: 10, b: 30 });
    expect(await client.choose('shop.none')).toBeUndefined();
  });

  it('spreads over zones as an operator says, from the moment on in which that is said', async () => {
    const { address, node } = await startNode();
    for (const zone of ['zone01', 'zone02']) {
      await write(address, 'register', { hostname: zone, zone, status: '1', addrs: 'grpc://10.0.0.5:9000' });
    }
    const client = open({ nodes: [address] });
    const zonesOfCalls = async (): Promise<string> => {
      const chosen = [];
      for (let calls = 0; calls < 4; calls += 1) chosen.push((await client.choose('shop.cart'))?.zone);
      return chosen.sort().join(' ');
    };
    expect(await zonesOfCalls()).toBe('zone01 zone01 zone01 zone01');
    const zones = { zone01: { weight: 1 }, zone02: { weight: 3 } };
    node.schedule([{ env: 'dev', appid: 'shop.cart', clients: { zone01: { zones } }, remark: 'moving' }]);
    await expect.poll(zonesOfCalls, patience).toBe('zone01 zone02 zone02 zone02');
    node.schedule([]);
    await expect.poll(zonesOfCalls, patience).toBe('zone01 zone01 zone01 zone01');
  });
});

describe('a gRPC channel', () => {
  const path = '/test.Names/Get';
  const pass = (bytes: Buffer): Buffer => bytes;

  async function startServer(name: string): Promise<string> {
    const server = new Server();
    const method = { path, requestStream: false, responseStream: false };
    const codec = {
      requestSerialize: pass,
      requestDeserialize: pass,
      responseSerialize: pass,
      responseDeserialize: pass,
    };
    server.addService(
      { get: { ...method, ...codec } },
      {
        get: (_call: ServerUnaryCall<Buffer, Buffer>, answer: (error: null, value: Buffer) => void) =>
          answer(null, Buffer.from(name)),
      },
    );
    onTestFinished(() => server.forceShutdown());
    const port = await new Promise<number>((resolve, reject) => {
      server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(error) : resolve(bound),
      );
    });
    return `127.0.0.1:${port}`;
  }

  it('follows the registry and spreads calls by weight', async () => {
    const { address } = await startNode();
    const client = open({ nodes: [address] });
    for (const [instanceId, weight] of [
      ['a', '1'],
      ['b', '2'],
    ] as const) {
      const metadata = { weight };
      await client.register({ name: 'names', instanceId, address: await startServer(instanceId), metadata });
    }
    const channel = await client.getConnection('names', LoadBalanceStrategy.Weighted);
    const caller = new Client('unused', credentials.createInsecure(), { channelOverride: channel });
    const call = (): Promise<string> =>
      new Promise((resolve, reject) => {
        const answer = (error: Error | null, value?: Buffer): void => (error ? reject(error) : resolve(String(value)));
        caller.makeUnaryRequest(path, pass, pass, Buffer.alloc(0), answer);
      });
    const seen = new Set<string>();
    while (seen.size < 2) seen.add(await call());
    const counts = { a: 0, b: 0 };
    for (let calls = 0; calls < 30; calls += 1) counts[(await call()) as 'a' | 'b'] += 1;
    expect(counts).toEqual({ a: 10, b: 20 });
  });
});
