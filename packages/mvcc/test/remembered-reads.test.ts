import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { expect, test, vi } from 'vitest';
import { Latches } from '../src/latches.ts';
import { defaultTransactionLimits as limits } from '../src/limits.ts';
import { CommitSearches } from '../src/memory/commit-searches.ts';
import { KnownKeys } from '../src/memory/known-keys.ts';
import { LockedKeys } from '../src/memory/locked-keys.ts';
import { RequestScope } from '../src/request-scope.ts';
import { readKey } from '../src/steps/read.ts';
import { createShortcutHits } from '../src/transaction-stats.ts';

const key = Buffer.from('ship');

function createRegion() {
  const records = new Map<string, Uint8Array | undefined>();
  const get = vi.fn((family: string, at: Uint8Array) => records.get(family + keyText(at)));
  const view = { regionId: 2, term: 6, version: 1, startKey: Buffer.of(), endKey: Buffer.of(), get };
  const latches = new Latches();
  const shared = {
    known: new KnownKeys(limits),
    latches,
    hooks: {
      indexRefusal: () => expect.unreachable('a read checks no index'),
      prewriteRefusal: () => expect.unreachable('a read checks no index'),
      forgetIndexes: () => expect.unreachable('a read checks no index'),
      catalogRefusal: () => expect.unreachable('a read checks no catalog'),
      indexesOf: () => expect.unreachable('a read checks no catalog'),
    },
    searches: new CommitSearches({ passedCommits: 0 }),
    limits,
    hits: createShortcutHits(),
  };
  const memory = {
    locked: new LockedKeys({ start: key, end: key }, latches, limits, shared.hits),
    conversion: { isDone: false },
  };
  const write = (value: string, commit: bigint) => {
    const scope = new RequestScope(view, 0n, memory, shared);
    scope
      .records(key)
      .commitAtOnce(scope.changes, { kind: 'put', start: commit - 1n, value: Buffer.from(value) }, commit);
    for (const change of scope.changes.list) records.set(change.family + keyText(change.key), change.value);
  };
  const read = (version: bigint) =>
    keyText(readKey(kvrpcpb.GetRequest.create({ key, version }), new RequestScope(view, 0n, memory, shared))!.value);
  return { get, latches, read, write };
}

test('a second read of the newest version touches no database, and older versions stay readable', () => {
  const { get, read, write } = createRegion();
  write('Fram', 10n);
  write('Endurance', 20n);
  expect(read(15n)).toBe('Fram');
  get.mockClear();
  expect(read(25n)).toBe('Endurance');
  expect(get).not.toHaveBeenCalled();
  expect(read(15n)).toBe('Fram');
});

test('a read beside a write is not remembered, since the write may be applied without an answer', async () => {
  const { latches, read, write } = createRegion();
  write('Fram', 10n);
  const held = await latches.acquire([key]);
  expect(read(15n)).toBe('Fram');
  write('Endurance', 20n);
  held.release();
  expect(read(25n)).toBe('Endurance');
});

test('the absence of a key is remembered too', () => {
  const { get, read } = createRegion();
  read(15n);
  get.mockClear();
  expect(read(25n)).toBe('');
  expect(get).not.toHaveBeenCalled();
});
