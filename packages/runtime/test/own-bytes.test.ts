import { expect, test } from 'vitest';
import { withOwnBytes } from '../src/index.ts';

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
