import { expect, test } from 'vitest';
import { LeaseLength } from '../src/lease-length.ts';

test('one outage doubles a lease for a few rounds only', () => {
  const length = new LeaseLength(1_000);
  length.noteCommit(60_000, 1_000);
  const leases = Array.from({ length: 9 }, () => {
    const leaseMs = length.next(0);
    length.noteCommit(5, leaseMs);
    return leaseMs;
  });
  expect(leases).toEqual([...Array(8).fill(2_000), 1_000]);
});

test('a round never ends the lease before the worker stops trusting it', () => {
  expect(new LeaseLength(1_000).next(7_000)).toBe(10_000);
});
