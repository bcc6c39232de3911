import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { type ClaimedKeys, ClaimLine, type ClaimPlace } from '../src/claim-line.ts';

const letters = [...'abcdefgh'];

function writesInto(one: ClaimedKeys, { ranges, read, written }: ClaimedKeys): boolean {
  const isScanned = (name: string) =>
    ranges.some(({ end, start }) => name >= start && (end === undefined || name < end));
  return one.written.some((name) => written.includes(name) || read.includes(name) || isScanned(name));
}

test.each([1, 2])('a claim is held exactly when no held or older one conflicts with it (seed %i)', (seed) => {
  const random = createSeededRandom(seed);
  const line = new ClaimLine();
  const some = (share: number) => letters.filter(() => random.fraction() < share);
  const claims: { keys: ClaimedKeys; age: number; place: ClaimPlace; wasHeld: boolean }[] = [];
  const conflict = (one: ClaimedKeys, other: ClaimedKeys) => writesInto(one, other) || writesInto(other, one);
  for (let step = 1; step <= 300; step += 1) {
    if (random.integer(0, 12) < claims.length) {
      line.leave(claims.splice(random.integer(0, claims.length), 1)[0]!.place);
    } else {
      const written = some(0.15);
      const ranges = some(0.05).map((start) => ({ start, end: letters[random.integer(0, 9)] }));
      const keys = { written, read: some(0.15).filter((name) => !written.includes(name)), ranges };
      const age = random.integer(0, 50) * 1_000 + step;
      claims.push({ keys, age, place: line.join(BigInt(age), step, keys), wasHeld: false });
    }
    for (const claim of claims) {
      const rivals = claims.filter((other) => other !== claim && conflict(claim.keys, other.keys));
      const isBehind = rivals.some(({ age, place }) => place.isHeld || age < claim.age);
      expect(claim.place.isHeld).toBe(claim.wasHeld || !isBehind);
      expect(claim.place.isHeld && rivals.some(({ place }) => place.isHeld)).toBe(false);
      claim.wasHeld = claim.place.isHeld;
    }
    for (const name of letters) {
      const write = { written: [name], read: [], ranges: [] };
      const holders = claims.filter(({ keys, place }) => place.isHeld && writesInto(write, keys));
      expect(new Set(line.holdersOf(name))).toEqual(new Set(holders.map(({ place }) => place)));
    }
    expect(line.size).toBe(claims.length);
  }
});

test('the parts of one owner do not wait for each other', () => {
  const line = new ClaimLine();
  line.join(1n, 7, { written: [], read: [], ranges: [{ start: 'a', end: undefined }] });
  expect(line.join(1n, 7, { written: ['b'], read: [], ranges: [] }).isHeld).toBe(true);
  expect(line.join(0n, 8, { written: ['c'], read: [], ranges: [] }).isHeld).toBe(false);
});
