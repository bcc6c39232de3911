import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { CommitList } from '../src/store/commit-list.ts';

test('gives the commits that a plain filter finds, for narrow and wide ranges, near and far back', () => {
  const random = createSeededRandom(1);
  const nameAt = (at: number) => String(at).padStart(4, '0');
  const list = new CommitList();
  const all: { name: string; commit: bigint }[] = [];
  for (let step = 20; step < 6_000; step += 1) {
    const added = { name: nameAt(random.integer(0, 500)), commit: BigInt(step + random.integer(-10, 10)) };
    all.push(added);
    list.add(added.name, added.commit);
    list.trim(1_000);
    if (step % 20 !== 0) continue;
    const first = random.integer(0, 500);
    const [from, to] = [nameAt(first), nameAt(first + 2 ** random.integer(0, 10))];
    const after = BigInt(random.integer(Number(list.forgottenUpTo), step));
    const wanted = all.filter(({ commit, name }) => commit > after && from <= name && name < to);
    expect(list.after(after, { from, to }).map(({ commit, name }) => ({ name, commit }))).toEqual(wanted);
  }
  expect(list.forgottenUpTo).toBeGreaterThan(0n);
});
