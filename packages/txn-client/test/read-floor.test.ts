import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { expect, it } from 'vitest';
import { ReadFloor } from '../src/nearby/read-floor.ts';

const keyOf = (collection: string, key: string) => Buffer.concat([collectionPrefix(collection), Buffer.from(key)]);

it('counts a write for its key, its collection and whole snapshots, and for all reads if it came before the first', () => {
  const floor = new ReadFloor();
  floor.noteWrite([{ key: keyOf('log', 'x') }], 5n);
  expect(floor.of({ type: 'entries', keys: [keyOf('notes', 'a')] })).toBe(5n);
  floor.noteWrite([{ key: keyOf('notes', 'a') }, { key: indexRowsPrefix('users') }], 9n);
  floor.noteEntry(keyOf('notes', 'a'), 9n);
  expect(['a', 'b'].map((key) => floor.of({ type: 'entries', keys: [keyOf('notes', key)] }))).toEqual([9n, 5n]);
  const ofCollection = (name: string) => floor.of({ type: 'collection', key: collectionPrefix(name) });
  expect(['notes', 'users', 'log'].map(ofCollection)).toEqual([9n, 9n, 5n]);
  expect(floor.of({ type: 'all' })).toBe(9n);
});

it('still covers a write that it has forgotten, without rising to the latest', () => {
  const floor = new ReadFloor();
  floor.of({ type: 'all' });
  const writes = 40_000;
  for (let commit = 1; commit <= writes; commit += 1)
    floor.noteWrite([{ key: keyOf('log', `${commit}`) }], BigInt(commit));
  for (const commit of [1, 16_000, 20_000, writes]) {
    expect(floor.of({ type: 'entries', keys: [keyOf('log', `${commit}`)] })).toBeGreaterThanOrEqual(BigInt(commit));
  }
  expect(floor.of({ type: 'entries', keys: [keyOf('notes', 'a')] })).toBeLessThan(20_000n);
});
