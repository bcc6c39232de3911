import { expect, test } from 'vitest';
import type { KeySpan } from '../../src/load/key-sampler.ts';
import { ReplicaCost } from '../../src/load/replica-cost.ts';

const spanOf = (_keys: readonly number[], drawn: number): KeySpan => [Uint8Array.of(drawn), Uint8Array.of(drawn)];

test('a bounded sample shows each key by its cost, also of requests that take turns', () => {
  const meter = new ReplicaCost();
  for (let round = 0; round < 20_000; round += 1) {
    meter.noteRequest('read', [1], spanOf);
    meter.noteRequest('read', [2], spanOf);
    meter.noteRequest('write', [3], spanOf);
  }
  const shareOf = (key: number): number =>
    meter.samples.reduce((sum, { cost, firstKey }) => sum + (firstKey[0] === key ? cost : 0), 0) / meter.cost;
  expect(meter.samples.length).toBeLessThan(64);
  expect(shareOf(1) + shareOf(2) + shareOf(3)).toBeGreaterThan(0.95);
  expect(Math.min(shareOf(1), shareOf(2))).toBeGreaterThan(0.1);
  expect(shareOf(3)).toBeGreaterThan(0.35);
});

test('an interval in which the range or the role has changed is not steady', () => {
  const meter = new ReplicaCost();
  meter.restart(1, true);
  const steady = [meter.restart(1, true), meter.restart(2, true), meter.restart(2, false), meter.restart(2, false)];
  expect(steady).toEqual([true, false, false, true]);
});

test('a read of many keys counts at one of them, and a write at all', () => {
  const meter = new ReplicaCost(1000);
  const endsOf = (keys: readonly number[]): KeySpan => [Uint8Array.of(keys[0]!), Uint8Array.of(keys.at(-1)!)];
  meter.noteRequest('read', [1, 2, 3], endsOf);
  meter.noteRequest('write', [1, 2, 3], endsOf);
  expect(meter.samples.map(({ lastKey }) => [...lastKey])).toEqual([[], [3]]);
});
