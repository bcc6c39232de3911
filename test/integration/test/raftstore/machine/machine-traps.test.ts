import type { RegionMachineKind } from '@flotilla/raftstore';
import { createTestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

const key = Buffer.from('c/count');
const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();
const fail = (): never => {
  throw new Error('no such question');
};

/** Keeps nothing in memory, and throws at every read and subscription. */
const counter: RegionMachineKind = {
  name: 'counter',
  range: { start: Buffer.from('c'), end: Buffer.from('d') },
  create: ({ reader }) => ({
    ...{ async load() {}, written() {}, tick() {}, close() {}, read: fail, subscribe: fail },
    apply(_payload, _index, batch) {
      const next = Buffer.from(String(Number(textOf(reader.getSync(key))) + 1));
      batch.put(key, next);
      return next;
    },
  }),
};

test('a machine reads what its calls have written, however the replicas batch them', async () => {
  await using cluster = await createTestCluster({ seed: 1, syncMs: { min: 1, max: 5 }, machines: [counter] });
  cluster.network.faults = { drop: 0, duplicate: 0, minDelayMs: 1, maxDelayMs: 10 };
  const client = cluster.createMachineClient('counter', key);
  const add = async (): Promise<void> => {
    for (let call = 0; call < 25; call += 1) await client.call(Buffer.from('add'));
  };
  await cluster.run(Promise.all([add(), add(), add(), add()]));
  await cluster.sleep(1_000);
  expect(cluster.nodes.map((node) => cluster.valueOn(node, 'c/count'))).toEqual(['100', '100', '100']);
});

test('a read or a subscription that throws fails its caller, and stops no store', async () => {
  await using cluster = await createTestCluster({ seed: 1, machines: [counter] });
  const client = cluster.createMachineClient('counter', key);
  const refusal = { code: 'invalidArgument', message: expect.stringContaining('no such question') };
  await expect(cluster.run(client.call(key, { isRead: true }))).rejects.toMatchObject(refusal);
  await expect(cluster.run(client.subscribe(key).next())).rejects.toMatchObject({ code: 'invalidArgument' });
  expect(textOf(await cluster.run(client.call(key)))).toBe('1');
  expect(cluster.nodes.map(({ fatal }) => fatal)).toEqual([undefined, undefined, undefined]);
});
