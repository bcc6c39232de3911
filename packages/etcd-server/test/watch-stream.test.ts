import { etcdserverpb } from '@flotilla/protocol';
import { Client, type ClientDuplexStream, credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type MemoryNode, startMemoryNode } from './memory-node.ts';

const { WatchCreateRequest, WatchRequest, KV, Watch, PutRequest } = etcdserverpb;
type Answer = etcdserverpb.WatchResponse;

let node: MemoryNode;
let client: Client;

beforeAll(async () => {
  node = await startMemoryNode(undefined, { progressIntervalMs: 100 });
  client = new Client(node.endpoint, credentials.createInsecure());
});

afterAll(async () => {
  client.close();
  await node.close();
});

const bytes = (text: string): Uint8Array => Buffer.from(text);

function put(key: string): Promise<etcdserverpb.PutResponse> {
  const { path, requestSerialize, responseDeserialize } = KV.put;
  const request = PutRequest.create({ key: bytes(key), value: bytes('value') });
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, answer) =>
      error === null ? resolve(answer as etcdserverpb.PutResponse) : reject(error),
    );
  });
}

/** One stream of watches, of which each answer is asked for. */
class Stream {
  readonly #call: ClientDuplexStream<etcdserverpb.WatchRequest, Answer>;
  readonly #answers: AsyncIterator<Answer>;

  constructor() {
    const { path, requestSerialize, responseDeserialize } = Watch.watch;
    this.#call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    this.#answers = this.#call[Symbol.asyncIterator]();
  }

  send(request: Partial<etcdserverpb.WatchRequest>): void {
    this.#call.write(WatchRequest.create(request));
  }

  create(key: string, more: Partial<etcdserverpb.WatchCreateRequest> = {}): Promise<Answer> {
    this.send({ createRequest: WatchCreateRequest.create({ key: bytes(key), ...more }) });
    return this.next();
  }

  async next(): Promise<Answer> {
    return (await this.#answers.next()).value as Answer;
  }

  end(): void {
    this.#call.on('error', () => {});
    this.#call.cancel();
  }
}

test('numbers the watches of a stream, tells each its own events, and ends the one that is meant', async () => {
  const stream = new Stream();
  expect(await stream.create('a')).toMatchObject({ created: true, watchId: 0n });
  expect(await stream.create('b')).toMatchObject({ created: true, watchId: 1n });
  expect(await stream.create('c', { watchId: 7n })).toMatchObject({ created: true, watchId: 7n });
  expect(await stream.create('d', { watchId: 7n })).toMatchObject({
    created: true,
    canceled: true,
    watchId: -1n,
    cancelReason: 'mvcc: duplicate watch ID provided on the WatchStream',
  });
  const { header } = await put('b');
  const { watchId, events } = await stream.next();
  expect(watchId).toBe(1n);
  expect(events.map(({ kv }) => kv?.modRevision)).toEqual([header?.revision]);
  stream.send({ cancelRequest: { watchId: 1n } });
  expect(await stream.next()).toMatchObject({ canceled: true, watchId: 1n, compactRevision: 0n });
  await put('b');
  await put('a');
  expect(await stream.next()).toMatchObject({ watchId: 0n });
  stream.end();
});

test('tells progress only behind the events that come before it', async () => {
  const stream = new Stream();
  await stream.create('p/', { rangeEnd: bytes('p0') });
  const revisions: bigint[] = [];
  for (let count = 0; count < 20; count += 1) revisions.push((await put(`p/${count}`)).header?.revision ?? 0n);
  stream.send({ progressRequest: {} });
  const seen: (bigint | undefined)[] = [];
  let answer = await stream.next();
  for (; answer.events.length > 0; answer = await stream.next()) {
    seen.push(...answer.events.map(({ kv }) => kv?.modRevision));
  }
  expect(seen).toEqual(revisions);
  expect(answer.watchId).toBe(-1n);
  expect(answer.header?.revision).toBeGreaterThanOrEqual(revisions.at(-1) ?? 0n);
  stream.end();
});

test('tells no progress that a watch would be resumed wrongly from, while watches begin and keys change', async () => {
  const first = (await put('q/0')).header?.revision ?? 0n;
  const stream = new Stream();
  const [watches, puts] = [12, 120];
  const last = first + BigInt(puts);
  const writing = (async () => {
    for (let count = 1; count <= puts; count += 1) {
      const written = put(`q/${count}`);
      stream.send({ progressRequest: {} });
      if (count % (puts / watches) === 0) {
        const from = { key: bytes('q/'), rangeEnd: bytes('q0'), startRevision: first };
        stream.send({ createRequest: WatchCreateRequest.create(from) });
      }
      await written;
    }
    stream.send({ progressRequest: {} });
  })();
  // Each revision has an event for each watch, so a watch stands exactly at its last event.
  const places = new Map<bigint, bigint | undefined>();
  for (let told = 0n; told < last || places.size < watches;) {
    const { created, events, header, watchId } = await stream.next();
    if (created) places.set(watchId, first - 1n);
    else if (events.length > 0) places.set(watchId, events.at(-1)?.kv?.modRevision);
    else {
      told = header?.revision ?? 0n;
      for (const place of watchId === -1n ? places.values() : [places.get(watchId)]) expect(place).toBe(told);
    }
  }
  await writing;
  stream.end();
});

test('tells no progress to a watch whose first revision is still to come', async () => {
  const revision = (await put('r')).header?.revision ?? 0n;
  const stream = new Stream();
  await stream.create('later', { startRevision: revision + 100n });
  await stream.create('now');
  stream.send({ progressRequest: {} });
  expect(await stream.next()).toMatchObject({ watchId: 1n, header: { revision }, events: [] });
  stream.end();
});

test('notifies idle watches in each interval, if they ask for that', async () => {
  const stream = new Stream();
  await stream.create('silent');
  await stream.create('idle', { progressNotify: true });
  const revision = (await put('other')).header?.revision;
  for (let current = 0; current < 2;) {
    const { events, header, watchId } = await stream.next();
    expect([watchId, events]).toEqual([1n, []]);
    if (header?.revision === revision) current += 1;
  }
  stream.end();
});

test('refuses a range without keys', async () => {
  const stream = new Stream();
  const answer = await stream.create('b', { rangeEnd: bytes('a') });
  expect(answer).toMatchObject({ created: true, canceled: true, cancelReason: 'mvcc: watcher range is empty' });
  stream.end();
});

test('goes on when callers vanish in the middle of their calls', async () => {
  const { path, requestSerialize, responseDeserialize } = KV.put;
  const request = PutRequest.create({ key: bytes('gone'), value: Buffer.alloc(100_000) });
  for (let count = 0; count < 30; count += 1) {
    const ended = new Promise((resolve) => {
      const call = client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, resolve);
      setTimeout(() => call.cancel(), count % 10);
    });
    await ended;
  }
  expect((await put('still here')).header?.revision).toBeGreaterThan(0n);
});
