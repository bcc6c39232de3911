import { expect, test } from 'vitest';
import { KnownWatermarks } from '../src/nearby/known-watermarks.ts';

const at = (ms: number) => ({ monotonicMs: ms, wallMs: ms });
const maxStaleMs = 60_000;

/** A client that has heard of the watermarks 1 and 2, one and a half seconds apart. */
function reader() {
  const known = new KnownWatermarks();
  const hear = (version: bigint, ms: number, ageMs: number) => known.note(version, at(ms), ageMs, maxStaleMs);
  hear(1n, 0, 100);
  hear(2n, 1_500, 100);
  return { hear, proposalAt: (ms: number) => known.propose(at(ms), maxStaleMs, 5_000) };
}

test('the latest watermark is not proposed while an earlier one will do, since the renewals may have stalled right after it', () => {
  expect(reader().proposalAt(3_000)).toBe(1n);
});

test('a client keeps to its proposal while the renewals stall, up to the age that its caller allows', () => {
  const { hear, proposalAt } = reader();
  for (let ms = 3_000; ms <= 50_000; ms += 1_000) hear(2n, ms, ms - 1_400);
  expect(proposalAt(51_000)).toBe(1n);
  for (let ms = 51_000; ms <= 60_000; ms += 1_000) hear(2n, ms, ms - 1_400);
  expect(proposalAt(61_000)).toBe(0n);
});

test('an old watermark of a replica that has rested is no stall', () => {
  const { hear, proposalAt } = reader();
  hear(3n, 30_000, 18_000);
  expect(proposalAt(30_010)).toBe(0n);
});
