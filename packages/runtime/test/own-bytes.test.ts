import { expect, test } from 'vitest';
import { withOwnBytes } from '../src/index.ts';
import { unpooled } from '../src/own-bytes.ts';

test('copies the bytes at every depth of a message, and keeps their class', () => {
  const create = () => ({ id: 1n, none: undefined, pairs: [{ key: Buffer.of(1), value: Uint8Array.of(2) }] });
  const message = create();
  const copy = withOwnBytes(message);
  for (const { key, value } of message.pairs) for (const bytes of [key, value]) bytes.fill(9);
  expect(copy).toStrictEqual(create());
});

test('passes instances of classes on as they are', () => {
  const { signal } = new AbortController();
  expect(withOwnBytes({ signal }).signal).toBe(signal);
});

test.each([0, 16, 64, 65, 20_000])('a copy of %i bytes keeps no pool alive', (length) => {
  const pooled = Buffer.from('x'.repeat(length));
  for (const copy of [withOwnBytes({ pooled }).pooled, unpooled(pooled)]) {
    expect(copy).toStrictEqual(pooled);
    expect(copy.buffer.byteLength).toBe(length);
  }
});

test('bytes that fill their memory are not copied', () => {
  const message = new Uint8Array(10_000);
  const field = message.subarray(20);
  expect(unpooled(field)).toBe(field);
  expect(unpooled(message.subarray(0, 100)).buffer.byteLength).toBe(100);
});
