import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { startNode } from './running-node.ts';

/** A busy machine takes its time. */
const patience = { timeout: 20_000 };

interface Json {
  readonly code: number;
  readonly data: { readonly instances: Record<string, unknown[]>; readonly latest_timestamp: string };
}

async function write(address: string, name: string, form: Record<string, string>): Promise<Json> {
  const body = new URLSearchParams({ env: 'dev', zone: 'zone01', appid: 'shop.cart', ...form });
  return (await (await fetch(`http://${address}/discovery/${name}`, { method: 'POST', body })).json()) as Json;
}

async function read(address: string, name: string, query: Record<string, string>): Promise<Json> {
  const search = new URLSearchParams({ env: 'dev', appid: 'shop.cart', ...query });
  return JSON.parse(
    (await (await fetch(`http://${address}/discovery/${name}?${search}`)).text()).replace(/:(\d{16,})/g, ':"$1"'),
  ) as Json;
}

const register = (address: string, hostname: string, form: Record<string, string> = {}): Promise<Json> =>
  write(address, 'register', { hostname, status: '1', addrs: 'grpc://10.0.0.5:9000', ...form });

describe("an operator's word on a status", () => {
  it('outlasts renewals, registrations and restarts, at every node, until it is taken back', async () => {
    const first = await startNode();
    await register(first.address, 'cart-1');
    expect(await write(first.address, 'override', { hostname: 'cart-1', status: '2' })).toMatchObject({ code: 0 });
    const second = await startNode({ nodes: [first.address] });
    const ready = async (): Promise<number[]> => {
      const answers = await Promise.all([first, second].map(({ address }) => read(address, 'fetch', { status: '1' })));
      return answers.map(({ data }) => Object.values(data.instances).flat().length);
    };
    expect(await ready()).toEqual([0, 0]);
    await write(first.address, 'renew', { hostname: 'cart-1' });
    await register(second.address, 'cart-1');
    await expect.poll(ready, patience).toEqual([0, 0]);
    await write(second.address, 'cancel', { hostname: 'cart-1' });
    await register(second.address, 'cart-1');
    expect(await ready()).toEqual([0, 0]);
    await write(second.address, 'override', { hostname: 'cart-1' });
    await expect.poll(ready, patience).toEqual([1, 1]);
    expect(await write(first.address, 'override', { hostname: 'nobody', status: '2' })).toMatchObject({ code: -404 });
  });
});

it('a body above the limit is read to its end and refused, so that its sender hears why', async () => {
  const { address } = await startNode();
  // A connection for this call alone: the server ends it behind its answer.
  const sending = request(`http://${address}/discovery/register`, { method: 'POST', agent: false });
  sending.end(`metadata=${'x'.repeat(9 * 1024 * 1024)}`);
  const [answer] = (await once(sending, 'response')) as [IncomingMessage];
  expect(answer.statusCode).toBe(413);
  expect(await json(answer)).toMatchObject({ message: 'the body is larger than 8 MiB' });
});

describe('deltas', () => {
  it('tell what came, changed and went since a list, and nothing else', async () => {
    const { address } = await startNode();
    for (const hostname of ['stays', 'changes', 'leaves', 'waits']) await register(address, hostname);
    const list = await read(address, 'poll', { delta: 'true' });
    expect(list).toMatchObject({ data: { instances: { zone01: [{}, {}, {}, {}] } } });
    expect(list.data).not.toHaveProperty('delta');
    await register(address, 'changes', { version: '2' });
    await write(address, 'cancel', { hostname: 'leaves' });
    await write(address, 'set', { hostname: 'waits', status: '2' });
    expect(await read(address, 'poll', { delta: 'true', latest_timestamp: list.data.latest_timestamp })).toMatchObject({
      data: {
        delta: true,
        instances: { zone01: [{ hostname: 'changes', version: '2' }] },
        removed: [
          { zone: 'zone01', hostname: 'leaves' },
          { zone: 'zone01', hostname: 'waits' },
        ],
      },
    });
  });
});

describe('events', () => {
  it('are connected before there is anything to tell', async () => {
    const { address } = await startNode({ timeScale: 1_000 });
    const stream = await fetch(`http://${address}/discovery/events?env=dev&appid=shop.cart`);
    await register(address, 'cart-1');
    const reader = (stream.body as ReadableStream<Uint8Array>).getReader();
    expect(Buffer.from((await reader.read()).value ?? []).toString()).toMatch(/^data: .*"cart-1"/);
    await reader.cancel();
  });

  it('come on one connection, each with what polls would have answered', async () => {
    const { address, node } = await startNode();
    await register(address, 'cart-1');
    const leaving = new AbortController();
    const { signal } = leaving;
    const stream = await fetch(`http://${address}/discovery/events?env=dev&appid=shop.cart&hostname=me`, { signal });
    expect(stream.headers.get('content-type')).toBe('text/event-stream; charset=utf-8');
    const reader = (stream.body as ReadableStream<Uint8Array>).getReader();
    const next = async (): Promise<string> => Buffer.from((await reader.read()).value ?? []).toString();
    expect(await next()).toMatch(/^data: \{"code":0,.*"cart-1".*\}\n\n$/);
    await expect.poll(() => node.status().polls, patience).toBe(1);
    await register(address, 'cart-2');
    expect(await next()).toMatch(/^data: .*"cart-1".*"cart-2".*\n\n$/);
    leaving.abort();
    await expect.poll(() => node.status().polls, patience).toBe(0);
    const refused = await fetch(`http://${address}/discovery/events?env=dev`);
    expect(await refused.json()).toMatchObject({ code: -400, message: 'appid is missing' });
  });
});
