import { createMachineClient } from '@flotilla/client';
import { createCoordinationMachine, openLocalNode, type Watch } from '@flotilla/coordination';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import type { TransactionBody } from '@flotilla/transaction';
import { describe, expect, test } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest, collect, databases, startNode, temporaryDirectory } from '../databases.ts';

type Pair = { readonly key: Uint8Array; readonly value: Uint8Array };

const textOf = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString();
const lineOf = ({ key, value }: Pair) => `${textOf(key)}=${textOf(value)}`;
const spoil = (...all: readonly (Uint8Array | undefined)[]): void => {
  for (const bytes of all) bytes?.fill('~'.charCodeAt(0));
};

/** Makes a call with buffers, and overwrites them as soon as the call has returned, before it has resolved. */
function reusing<Result>(call: (bytes: (text: string) => Buffer) => Result): Result {
  const buffers: Buffer[] = [];
  const result = call((text) => buffers[buffers.push(Buffer.from(text)) - 1] as Buffer);
  spoil(...buffers);
  return result;
}

/** Reads pairs, and overwrites each before the next is asked for. */
async function spoiling(pairs: AsyncIterable<Pair>): Promise<string[]> {
  const lines: string[] = [];
  for await (const pair of pairs) {
    lines.push(lineOf(pair));
    spoil(pair.key, pair.value);
  }
  return lines;
}

async function nextEvent(watch: Watch): Promise<Pair> {
  for (;;) {
    const { value: update } = await watch.next();
    if (update.type === 'events') return update.events[0].kv;
  }
}

describe.each(databases)('a database %s shares no bytes with its caller', (_name, openDatabase) => {
  test('in keys, values and scans', async () => {
    const db = await openDatabase();
    // The first call looks its region up, the second takes the fast path, and the third, with options, the general one.
    await reusing((bytes) => db.put(bytes('a'), bytes('1')));
    await reusing((bytes) => db.put(bytes('b'), bytes('2')));
    await reusing((bytes) => db.put(bytes('c'), bytes('3'), { timeoutMs: 60_000 }));
    await db.put('d', '4');
    await reusing((bytes) => db.delete(bytes('d')));
    spoil(await db.bytes.get('a'), await db.bytes.get('b', { timeoutMs: 60_000 }));
    expect(textOf(await reusing((bytes) => db.get(bytes('a'))))).toBe('1');
    expect(await spoiling(db.bytes.scan())).toEqual(['a=1', 'b=2', 'c=3']);
    const between = reusing((bytes) => db.bytes.scan({ start: bytes('b'), end: bytes('c') }));
    expect(await spoiling(between)).toEqual(['b=2']);
    expect(await collect(reusing((bytes) => db.scan({ prefix: bytes('c') })))).toEqual([{ key: 'c', value: '3' }]);
  });

  test('in transactions', async () => {
    const db = await openDatabase();
    await db.bytes.transaction(async (tx: TransactionBody<Uint8Array>) => {
      reusing((bytes) => tx.put(bytes('a'), bytes('1')));
      reusing((bytes) => tx.put(bytes('b'), bytes('2')));
      spoil(await tx.get('a'));
      expect(await spoiling(reusing((bytes) => tx.scan({ prefix: bytes('b') })))).toEqual(['b=2']);
    });
    const view = await db.bytes.snapshot();
    spoil(...(await reusing((bytes) => view.getMany([bytes('a'), bytes('b')]))));
    expect(await spoiling(reusing((bytes) => view.scan({ start: bytes('a') })))).toEqual(['a=1', 'b=2']);
    expect(textOf(await view.get('a'))).toBe('1');
  });

  test('in coordination, and between watchers', async () => {
    const { backend } = (await openDatabase()).coordinator;
    const watch = () => reusing((bytes) => backend.watch({ key: bytes('a') }));
    const [first, second] = [watch(), watch()];
    await Promise.all([first.next(), second.next()]);
    await reusing((bytes) => backend.put({ key: bytes('a'), value: bytes('1') }));
    const event = await nextEvent(first);
    spoil(event.key, event.value);
    expect(lineOf(await nextEvent(second))).toBe('a=1');
    for (let round = 0; round < 2; round += 1) {
      const { kvs } = await reusing((bytes) => backend.range({ key: bytes('a') }));
      expect(kvs.map(lineOf)).toEqual(['a=1']);
      spoil(kvs[0]?.key, kvs[0]?.value);
    }
  });
});

test('values from one refilled buffer are right after reopening', async () => {
  const directory = await temporaryDirectory();
  const numbers = Array.from({ length: 20 }, (_, number) => number);
  const buffer = Buffer.alloc(8);
  {
    await using db = await open(directory);
    for (const number of numbers) await db.put(Uint8Array.of(number), buffer.fill(number));
  }
  await using db = await open(directory);
  expect((await collect(db.bytes.scan())).map(({ value }) => value[0])).toEqual(numbers);
});

test("a node's own client shares no bytes with its caller, in batches and over pages", async () => {
  const node = await startNode();
  const client = closedAfterTest(node.createClient({ keyPrefix: '', scanPagePairs: 2 }));
  await reusing((bytes) => client.putMany([...'abx'].map((key) => ({ key: bytes(key), value: bytes('1') }))));
  await reusing((bytes) => client.deleteMany(new Set([bytes('x')])));
  await reusing((bytes) => client.put(bytes('c'), bytes('2')));
  const refilled = Buffer.alloc(1);
  await client.putMany(
    (function* () {
      for (const text of 'de') yield { key: refilled.fill(text), value: refilled };
    })(),
  );
  const values = await reusing((bytes) => client.getMany([bytes('a'), bytes('c'), bytes('x')]));
  expect(values.map(textOf)).toEqual(['1', '2', undefined]);
  spoil(...values);
  for (let round = 0; round < 2; round += 1) {
    const pairs = reusing((bytes) => client.scan({ end: bytes('f') }));
    expect(await spoiling(pairs)).toEqual(['a=1', 'b=1', 'c=2', 'd=d', 'e=e']);
  }
});

test('the clients of a machine and of a scheduler in this process share no bytes with their callers', async () => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = closedAfterTest(await openLocalNode({ runtime, machines: [createCoordinationMachine()] }));
  const { localStore, schedulerClient } = node;
  const key = Buffer.from('m');
  const client = closedAfterTest(createMachineClient({ key, schedulerClient, runtime, localStore }));
  const put = etcdserverpb.PutRequest.create({ key: Buffer.from('a'), value: Buffer.from('1') });
  const payload = coordinationpb.Command.encode(coordinationpb.Command.create({ put }));
  const answer = client.call(payload);
  spoil(payload);
  expect(coordinationpb.Answer.decode(await answer).put).toBeDefined();

  const startOf = async () => (await schedulerClient.getRegion(key))?.region.startKey;
  await expect.poll(async () => textOf(await startOf()), { timeout: 60_000 }).toBe('m');
  spoil(await startOf());
  expect(textOf(await startOf())).toBe('m');
});
