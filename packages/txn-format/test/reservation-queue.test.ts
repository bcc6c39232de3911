import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { type ReservationPlace, ReservationQueue, type ReservedKeys } from '../src/reservation-queue.ts';

const letters = [...'abcdefgh'];

function writesInto(one: ReservedKeys, { ranges, read, written }: ReservedKeys): boolean {
  const isScanned = (name: string) =>
    ranges.some(({ end, start }) => name >= start && (end === undefined || name < end));
  return one.written.some((name) => written.includes(name) || read.includes(name) || isScanned(name));
}

test.each([1, 2])('a reservation is held exactly when no held or older one conflicts with it (seed %i)', (seed) => {
  const random = createSeededRandom(seed);
  const queue = new ReservationQueue();
  const some = (share: number) => letters.filter(() => random.fraction() < share);
  const reservations: { keys: ReservedKeys; age: number; place: ReservationPlace; wasHeld: boolean }[] = [];
  const conflict = (one: ReservedKeys, other: ReservedKeys) => writesInto(one, other) || writesInto(other, one);
  for (let step = 1; step <= 300; step += 1) {
    if (random.integer(0, 12) < reservations.length) {
      queue.leave(reservations.splice(random.integer(0, reservations.length), 1)[0]!.place);
    } else {
      const written = some(0.15);
      const ranges = some(0.05).map((start) => ({ start, end: letters[random.integer(0, 9)] }));
      const keys = { written, read: some(0.15).filter((name) => !written.includes(name)), ranges };
      const age = random.integer(0, 50) * 1_000 + step;
      reservations.push({ keys, age, place: queue.join(BigInt(age), step, keys), wasHeld: false });
    }
    for (const reservation of reservations) {
      const rivals = reservations.filter((other) => other !== reservation && conflict(reservation.keys, other.keys));
      const isBehind = rivals.some(({ age, place }) => place.isHeld || age < reservation.age);
      expect(reservation.place.isHeld).toBe(reservation.wasHeld || !isBehind);
      expect(reservation.place.isHeld && rivals.some(({ place }) => place.isHeld)).toBe(false);
      reservation.wasHeld = reservation.place.isHeld;
    }
    for (const name of letters) {
      const write = { written: [name], read: [], ranges: [] };
      const holders = reservations.filter(({ keys, place }) => place.isHeld && writesInto(write, keys));
      expect(new Set(queue.holdersOf(name))).toEqual(new Set(holders.map(({ place }) => place)));
    }
    expect(queue.size).toBe(reservations.length);
  }
});

test('the parts of one owner do not wait for each other', () => {
  const queue = new ReservationQueue();
  queue.join(1n, 7, { written: [], read: [], ranges: [{ start: 'a', end: undefined }] });
  expect(queue.join(1n, 7, { written: ['b'], read: [], ranges: [] }).isHeld).toBe(true);
  expect(queue.join(0n, 8, { written: ['c'], read: [], ranges: [] }).isHeld).toBe(false);
});
