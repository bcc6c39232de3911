import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import * as protocol from '../src/index.ts';
import { type Codec, complete, flotillapb, kvrpcpb, raft_serverpb } from '../src/index.ts';

const namespaces = protocol as unknown as Record<string, Record<string, Codec<object>>>;
const grownMessages = readFileSync(new URL('../proto/released-fields.txt', import.meta.url), 'utf8')
  .split(/\r?\n/)
  .filter((line) => /^\w/.test(line))
  .map((line) => line.split(' '))
  .map(([name = '', ...released]) => {
    const [namespace = '', key = ''] = name.split('.');
    return { name, released, codec: namespaces[namespace]![key]! };
  })
  .filter(({ codec, released }) => codec.fields().length > released.length);

test.each(grownMessages)('$name is encoded from the fields of its first release alone', ({ codec, released }) => {
  const fields = Object.entries(codec.create()).filter(([name]) => released.includes(name));
  expect(codec.encode(Object.fromEntries(fields))).toHaveLength(0);
});

test('a region state needs no merge', () => {
  const { RegionLocalState, PeerState } = raft_serverpb;
  const state: raft_serverpb.RegionLocalState = { state: PeerState.Tombstone, region: undefined };
  expect(RegionLocalState.decode(RegionLocalState.encode(state))).toStrictEqual({ ...state, merge: undefined });
});

const { pessimistic: _, ...mutation } = kvrpcpb.Mutation.create({ key: Uint8Array.of(1) });

test('create gives the defaults of later fields to the messages inside too', () => {
  const isPessimistic: boolean[] = kvrpcpb.PrewriteRequest.create({ mutations: [mutation] }).mutations.map(
    (one) => one.pessimistic,
  );
  expect(isPessimistic).toEqual([false]);
  const { joinsCalls: _, ...message } = raft_serverpb.RaftMessage.create();
  expect(raft_serverpb.SnapshotChunk.create({ message }).message?.joinsCalls).toBe(false);
});

test('whole messages are not copied', () => {
  const messages = [raft_serverpb.RaftMessage.create()];
  const batch = flotillapb.RaftMessageBatch.create({ messages });
  expect(batch.messages).toBe(messages);
  expect(complete(flotillapb.RaftMessageBatch, batch)).toBe(batch);
});

test('complete finds a field that is missing further inside', () => {
  const request = { ...kvrpcpb.PrewriteRequest.create({ tryOnePc: true }), mutations: [mutation] };
  expect(complete(kvrpcpb.PrewriteRequest, request)).toMatchObject({
    tryOnePc: true,
    mutations: [{ pessimistic: false }],
  });
});
