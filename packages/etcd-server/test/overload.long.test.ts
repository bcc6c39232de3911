import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { etcdserverpb } from '@flotilla/protocol';
import { openGrpc } from '@flotilla/rpc/internal';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { demandFor, doorOf } from '@flotilla/server/internal';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { startMemoryNode } from './memory-node.ts';

test("a put that finds no room gets etcd's refusal and has no effect, while a lease is renewed", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const post = async (path: string, body: object) =>
    (await fetch(`http://${node.endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  await post('lease/grant', { ID: 7, TTL: 600 });
  const door = doorOf(node.store)!;
  // More than all regions may have stuck, so that the gate stays shut.
  const others = Array.from({ length: 400 }, () => door.visitorOf(door).enter(demandFor('finishing', 1, 1_000)));
  const put = post('kv/put', { key: 'YQ==', value: 'YQ==' });
  await until(() => door.figures().gates.writes.waiting === 1);
  expect(await post('lease/keepalive', { ID: 7 })).toMatchObject({ result: { TTL: '600' } });
  expect(await put).toMatchObject({ code: 8, message: 'etcdserver: too many requests' });
  for (const ticket of others) ticket.end();
  expect(await post('kv/range', { key: 'YQ==' })).not.toHaveProperty('kvs');
  expect(await post('kv/put', { key: 'YQ==', value: 'YQ==' })).toHaveProperty('header');
});

/** A relay that keeps a client's answers to pings back until `release`, as a backlog of requests before them would. */
async function startRelay(endpoint: string) {
  let held: Buffer[] | undefined = [];
  let release = (): void => {};
  const relay = createServer((client) => {
    const node = connect(Number(endpoint.split(':')[1]), '127.0.0.1');
    for (const socket of [client, node])
      socket.on('error', () => {}).on('close', () => client.destroy() && node.destroy());
    node.pipe(client);
    release = () => {
      node.write(Buffer.concat(held ?? []));
      held = undefined;
    };
    let rest = Buffer.alloc(0);
    client.on('data', (chunk) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 9) {
        const length = rest.toString('latin1', 0, 3) === 'PRI' ? 24 : 9 + rest.readUIntBE(0, 3);
        if (rest.length < length) return;
        const [frame, isPing] = [rest.subarray(0, length), rest[3] === 6];
        rest = rest.subarray(length);
        if (isPing && held !== undefined) held.push(frame);
        else node.write(frame);
      }
    });
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void relay.close());
  return { address: `127.0.0.1:${(relay.address() as AddressInfo).port}`, release: () => release() };
}

test('a call that has spent half of its deadline in the sockets of a crowded connection is refused', async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const { address, release } = await startRelay(node.endpoint);
  const runtime = createSystemRuntime({ logger: silentLogger });
  const { signal } = new AbortController();
  const client = await openGrpc({ address, runtime, connectTimeoutMs: 60_000, maxMessageBytes: 2 ** 20, signal });
  onTestFinished(() => client.close());
  const { KV, RangeRequest, Watch } = etcdserverpb;
  for (let watches = 0; watches < 1_100; watches += 1) client.open(Watch.watch, { onEnd: () => {} });
  const range = async (timeoutMs?: number) => {
    const outcome = await client.call(KV.range, RangeRequest.create({ key: Buffer.from('a') }), { timeoutMs });
    return outcome.type === 'refused' ? outcome.cause.message : outcome.type;
  };
  await until(async () => (await range(2_000)).includes('etcdserver: too many requests'));
  expect(doorOf(node.store)?.figures().gates.reads.refused.deadline).toBe(1);
  expect([await range(), await range(600_000)]).toEqual(['answered', 'answered']);
  release();
  await until(async () => (await range(2_000)) === 'answered');
});
