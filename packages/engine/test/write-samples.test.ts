import { expect, test } from 'vitest';
import { WriteSamples } from '../src/reclaim/write-samples.ts';
import { OperationBatch } from '../src/write-batch.ts';

const mib = 1024 * 1024;
const rangeOf = (letter: string) => ({ start: Buffer.from(letter), end: Buffer.from(`${letter}~`) });

function write(samples: WriteSamples, times: number, valueBytes: Record<string, number>): void {
  const values = Object.entries(valueBytes).map(([letter, bytes]) => [letter, new Uint8Array(bytes)] as const);
  for (let at = 0; at < times; at += 1) {
    const batch = new OperationBatch();
    for (const [letter, value] of values) batch.put(Buffer.from(`${letter}${at}`), value);
    samples.add(batch);
  }
}

test('the latest bytes are ascribed to their ranges, also when writes have a rhythm', () => {
  const samples = new WriteSamples();
  write(samples, 200, { a: mib });
  write(samples, 4_096, { b: 1_011, c: 3_059 });
  const ofBuffer = samples.latest(16 * mib);
  expect(ofBuffer(rangeOf('a'))).toBeLessThan(0.1 * mib);
  expect(ofBuffer(rangeOf('b')) / mib).toBeCloseTo(4, 0);
  expect(ofBuffer(rangeOf('c')) / mib).toBeCloseTo(12, 0);
  expect(samples.latest(26 * mib)(rangeOf('a')) / mib).toBeCloseTo(10, 0);
  expect(samples.latest(0)({ start: new Uint8Array(0) })).toBe(0);
});
