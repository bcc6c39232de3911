import type { Clock } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { InheritedLeases, type LeaseNotes } from '../../src/machine/inherited-leases.ts';
import type { Lease } from '../../src/machine/lease-table.ts';

const lease = { id: 1n, grantIndex: 7, ttlSeconds: 10 } as Lease;

function directory() {
  let saved: ReturnType<LeaseNotes['get']>;
  const notes: LeaseNotes = {
    get: () => saved,
    set(_, ends) {
      saved = ends;
    },
  };
  return (term: number, nowMs: number, found = lease) =>
    new InheritedLeases(notes, term, [found], { wallMs: () => nowMs } as Clock);
}

test('only the first opening after a renewal gives a lease its whole time', () => {
  const open = directory();
  expect(open(1, 0).leftMs(lease)).toBe(10_000);
  expect(open(2, 4_000).leftMs(lease)).toBe(6_000);
  open(3, 5_000).renewed(lease);
  expect(open(4, 60_000).leftMs(lease)).toBe(10_000);
});

test.each([
  ['another leader came between', 3, 4_000, lease],
  ['the clock was set back', 2, -60_000, lease],
  ['its id was granted again', 2, 4_000, { ...lease, grantIndex: 8 }],
])('a lease has its whole time if %s', (_, term, nowMs, found) => {
  const open = directory();
  open(1, 0);
  expect(open(term, nowMs, found).leftMs(found)).toBe(10_000);
});
