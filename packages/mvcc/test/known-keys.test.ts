import { expect, test } from 'vitest';
import { defaultTransactionLimits as limits } from '../src/limits.ts';
import { KnownKeys } from '../src/memory/known-keys.ts';

const regionTerm = { regionId: 2, term: 6, version: 1 };
const at = (commit: bigint) => ({ commit, rollback: 0n, form: 'full' as const, lock: undefined });

test('a commit is known only in the region, term and version in which it was made', () => {
  const keys = new KnownKeys(limits);
  keys.note('a', regionTerm, at(5n));
  expect(keys.get('a', regionTerm)).toMatchObject(at(5n));
  for (const field of Object.keys(regionTerm)) expect(keys.get('a', { ...regionTerm, [field]: 9 })).toBeUndefined();
});

test('a large commit is not kept, but the locks of a large prewrite are', () => {
  const keys = new KnownKeys({ ...limits, knownKeysPerCommit: 2 });
  const statesOf = (names: string, lock?: Uint8Array) => [...names].map((name) => ({ ...at(5n), lock, name }));
  keys.noteWritten(regionTerm, statesOf('ab'));
  keys.noteWritten(regionTerm, statesOf('cde'));
  keys.noteWritten(regionTerm, statesOf('fgh', Buffer.from('lock')));
  expect([...'abcdefgh'].filter((name) => keys.get(name, regionTerm) !== undefined).join('')).toBe('abfgh');
});

test('the older generation never brings a former commit back, and goes in the end', () => {
  const keys = new KnownKeys({ ...limits, knownKeys: 2 });
  for (const name of ['a', 'b', 'c']) keys.note(name, regionTerm, at(5n));
  expect(keys.get('b', regionTerm)).toMatchObject(at(5n));
  keys.note('a', regionTerm, at(7n));
  expect(keys.get('a', regionTerm)).toMatchObject(at(7n));
  keys.forget('a');
  expect(keys.get('a', regionTerm)).toBeUndefined();
  keys.note('d', regionTerm, at(8n));
  expect([keys.get('a', regionTerm), keys.get('b', regionTerm)]).toEqual([undefined, undefined]);
});

test('a lock is known until its key is written again, and too many locks are forgotten', () => {
  const keys = new KnownKeys(limits);
  const locked = { ...at(5n), lock: Buffer.from('lock') };
  const write = (name: string, state: Parameters<KnownKeys['note']>[2]) => {
    keys.forget(name);
    keys.note(name, regionTerm, state);
  };
  write('a', locked);
  expect(keys.get('a', regionTerm)).toMatchObject(locked);
  write('a', at(7n));
  expect(keys.get('a', regionTerm)).toMatchObject(at(7n));
  write('a', locked);
  for (let other = 0; other < 10_000; other += 1) write(String(other), locked);
  expect(keys.get('a', regionTerm)).toBeUndefined();
});

test('a write record is given as it was noted until newer ones have overwritten it, and never changed', () => {
  const keys = new KnownKeys({ ...limits, knownWriteBytes: 32 });
  const records = Array.from({ length: 40 }, (_, number) => Buffer.alloc(1 + ((number * 7) % 13), number));
  const kept = (number: number) => keys.writeOf(keys.get(String(number), regionTerm)!);
  for (const [number, write] of records.entries()) {
    keys.note(String(number), regionTerm, { ...at(5n), write });
    kept(number)!.fill(0xff);
    expect(kept(number)).toEqual(write);
    for (let older = 0; older < number; older += 1) expect([undefined, records[older]]).toContainEqual(kept(older));
  }
  expect(kept(0)).toBeUndefined();
  keys.note('39', regionTerm, at(6n));
  expect(kept(39)).toBeUndefined();
});

test('keys that are not used for two minutes go, although the cache is far from full', () => {
  let nowMs = 0;
  const keys = new KnownKeys(limits, { monotonicMs: () => nowMs });
  keys.note('idle', regionTerm, { ...at(5n), write: Buffer.from('idle') });
  const passMinute = () => {
    nowMs += 60_000;
    for (let count = 0; count < 1_024; count += 1)
      keys.note('busy', regionTerm, { ...at(6n), write: Buffer.from('busy') });
  };
  passMinute();
  // Its record has made way at the beginning of the ring.
  expect(keys.writeOf(keys.get('idle', regionTerm)!)).toBeUndefined();
  passMinute();
  expect(keys.get('idle', regionTerm)).toBeUndefined();
  expect(keys.writeOf(keys.get('busy', regionTerm)!)).toEqual(Buffer.from('busy'));
});
