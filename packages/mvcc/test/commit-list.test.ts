import { createSeededRandom } from '@flotilla/runtime';
import { timestampOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { CommitList } from '../src/commits/commit-list.ts';
import { EarliestChanges, type RecentChange } from '../src/commits/earliest-changes.ts';
import { defaultTransactionLimits as limits } from '../src/limits.ts';

const nameAt = (at: number, length = 4) => String(at).padStart(length, '0');
const sorted = (changes: readonly RecentChange[]) => changes.map(({ commit, name }) => `${name} ${commit}`).sort();

test('gives the commits that a plain filter finds, for narrow and wide ranges, near and far back', () => {
  const random = createSeededRandom(1);
  const list = new CommitList(limits);
  const all: RecentChange[] = [];
  for (let step = 20; step < 8_000; step += 1) {
    const added = { name: nameAt(random.integer(0, 500)), commit: BigInt(step + random.integer(-10, 10)) };
    all.push(added);
    list.add(added.name, added.commit);
    if (step > 2_000 && step < 4_000) list.trimUnwatched();
    else list.trimWatched();
    if (step % 20 !== 0) continue;
    const first = random.integer(0, 500);
    const range = { from: nameAt(first), to: nameAt(first + 2 ** random.integer(0, 10)) };
    const after = BigInt(random.integer(Number(list.forgottenUpTo), step));
    const later = all.filter(({ commit, name }) => commit > after && range.from <= name && name < range.to);
    const found = new EarliestChanges(range, BigInt(step), 100);
    list.gather(after, found);
    const { changes, upTo } = found;
    expect(sorted(changes)).toEqual(sorted(later.filter(({ commit }) => commit <= upTo)));
    expect(changes.filter(({ commit }) => commit < upTo).length).toBeLessThanOrEqual(200);
    if (changes.length < 100) expect(upTo).toBe(BigInt(step));
    expect(later.length === 0 ? [0n] : later.map(({ commit }) => commit)).toContain(list.anyAfter(after, range));
  }
  expect(list.forgottenUpTo).toBeGreaterThan(0n);
});

test('gives a large transaction in parts, by name', () => {
  const list = new CommitList(limits);
  const all = Array.from({ length: 3_000 }, (_, at) => ({ name: nameAt((at * 7) % 3_000), commit: 5n }));
  for (const { commit, name } of all) {
    list.add(name, commit);
    list.trimWatched();
  }
  const parts: RecentChange[][] = [];
  for (let from = ''; from < 'z';) {
    const found = new EarliestChanges({ from, to: 'z' }, 9n, 100);
    list.gather(0n, found);
    parts.push(found.changes);
    from = found.to;
  }
  expect(sorted(parts.flat())).toEqual(sorted(all));
  expect(Math.max(...parts.map(({ length }) => length))).toBeLessThanOrEqual(200);
});

function listOf(count: number, perMs: number, nameLength: number, list = new CommitList(limits)): CommitList {
  for (let at = 0; at < count; at += 1) {
    list.add(nameAt(at, nameLength), timestampOf(1 + Math.floor(at / perMs), at % perMs));
    list.trimWatched();
  }
  return list;
}

test('keeps what a busy region commits while a watcher passes over its records', () => {
  const list = new CommitList(limits);
  list.hold(1n);
  expect(listOf(200_000, 1, 30, list).forgottenUpTo).toBe(0n);
});

test('drops many commits after a minute, and long names sooner', () => {
  expect(listOf(80_000, 1, 100).forgottenUpTo).toBeGreaterThan(timestampOf(18_000, 0));
  expect(listOf(10_000, 5, 4_000).forgottenUpTo).toBeGreaterThan(0n);
});
