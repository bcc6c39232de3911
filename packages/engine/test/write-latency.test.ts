import { expect, test } from 'vitest';
import { WriteLatency } from '../src/log/write-latency.ts';

function isSlowAfter(...times: number[]): boolean {
  const latency = new WriteLatency();
  for (const ms of times) latency.note(ms, 300);
  return latency.isSlow;
}

const repeated = (count: number, ...times: number[]): number[] => Array.from({ length: count }, () => times).flat();

test('a quick disk stays quick while most writes wait for a core', () => {
  expect(isSlowAfter(...repeated(20, 0.2, 3, 3, 3))).toBe(false);
});

test('a disk is slow when no write is quick, or after a single stall', () => {
  expect(isSlowAfter(...repeated(16, 1.5))).toBe(true);
  expect(isSlowAfter(0.2, 100, 0.2)).toBe(true);
});

test('a disk that has recovered is quick again', () => {
  expect(isSlowAfter(...repeated(20, 100), ...repeated(30, 0.3))).toBe(false);
});

test('long writes may take longer on a quick disk', () => {
  const latency = new WriteLatency();
  for (const ms of repeated(20, 1.5)) latency.note(ms, 128 * 1024);
  expect(latency.isSlow).toBe(false);
});
