import { firstWhere } from '@flotilla/runtime';

/** The keys from `start` up to `end`, which is excluded, as their `keyText`. An absent end is open. */
export interface NamedRange {
  readonly start: string;
  readonly end: string | undefined;
}

/** What a transaction wants to have to itself, by `keyText`. Two reservations conflict if one writes a key that the other writes or reads. */
export interface ReservedKeys {
  /** In ascending order, each once. */
  readonly written: readonly string[];
  /** Each once, and none of `written`. */
  readonly read: readonly string[];
  /** The ranges that are read. */
  readonly ranges: readonly NamedRange[];
}

/** A reservation in a line. */
export interface ReservationPlace {
  /** The places of one owner do not conflict with each other. */
  readonly owner: number;
  readonly isHeld: boolean;
  readonly hasLeft: boolean;
  /** Resolves when the reservation is held, or has left. */
  readonly turn: Promise<void>;
}

interface Place extends ReservationPlace, ReservedKeys {
  readonly age: bigint;
  /** Orders the places of one age. */
  readonly number: number;
  isHeld: boolean;
  hasLeft: boolean;
  /** The place that this one waits for, and those that wait for this one. */
  blocker: Place | undefined;
  readonly followers: Set<Place>;
  readonly proceed: () => void;
}

/**
 * Gives reservations their keys, the oldest reservation first. A reservation gets all its keys at once, and keeps them until it leaves.
 *
 * Invariants:
 * - No two held reservations conflict.
 * - A reservation waits only for one that is held or older. So the waits form no circle, and nobody overtakes the oldest.
 * - Every list has the held reservations first, and then the others by age.
 *
 * A reservation waits for the nearest conflicting one before it. So a key that thousands wait for changes hands with a look at one of them.
 */
export class ReservationQueue {
  readonly #all: Place[] = [];
  /** The reservations with ranges. */
  readonly #scanners: Place[] = [];
  readonly #writers = new Map<string, Place[]>();
  readonly #readers = new Map<string, Place[]>();
  #joined = 0;

  /** The reservations that are held or wait. */
  get size(): number {
    return this.#all.length;
  }

  /** A lower `age` is older. */
  join(age: bigint, owner: number, { ranges, read, written }: ReservedKeys): ReservationPlace {
    let proceed = (): void => {};
    const turn = new Promise<void>((resolve) => {
      proceed = resolve;
    });
    this.#joined += 1;
    const place: Place = {
      age,
      owner,
      written,
      read,
      ranges,
      turn,
      proceed,
      number: this.#joined,
      isHeld: false,
      hasLeft: false,
      blocker: undefined,
      followers: new Set(),
    };
    this.#list(place);
    this.#advance(place);
    return place;
  }

  /** Gives a reservation's keys up, or ends its wait. Does nothing the second time. */
  leave(reservation: ReservationPlace): void {
    const place = reservation as Place;
    if (place.hasLeft) return;
    this.#unlist(place);
    place.hasLeft = true;
    place.isHeld = false;
    place.blocker?.followers.delete(place);
    place.proceed();
    for (const follower of place.followers) this.#advance(follower);
    place.followers.clear();
  }

  /** The held reservations that a write of the key with this `keyText` would disturb, the oldest first. */
  holdersOf(name: string): ReservationPlace[] {
    const holders: Place[] = [];
    addHeld(holders, this.#writers.get(name));
    addHeld(holders, this.#readers.get(name));
    addHeld(holders, this.#scanners, name);
    return holders.length < 2 ? holders : holders.sort((one, other) => (isBefore(one, other) ? -1 : 1));
  }

  /** The held reservations that have the keys which a waiting reservation writes. Without any, the held reservation to which its wait leads. */
  holdersAheadOf(reservation: ReservationPlace): ReservationPlace[] {
    const place = reservation as Place;
    const holders = place.written.flatMap((name) => this.holdersOf(name)).filter(({ owner }) => owner !== place.owner);
    if (holders.length > 0) return [...new Set(holders)];
    let ahead = place.blocker;
    while (ahead?.blocker !== undefined) ahead = ahead.blocker;
    return ahead === undefined ? [] : [ahead];
  }

  /** The most reservations that write one of these keys. They have to run one after another. */
  mostWritersOf(names: readonly string[]): number {
    return names.reduce((most, name) => Math.max(most, this.#writers.get(name)?.length ?? 0), 0);
  }

  /** Whether other reservations wait for this one. */
  hasFollowers(reservation: ReservationPlace): boolean {
    return (reservation as Place).followers.size > 0;
  }

  /** Lets a place wait for the next reservation that is in its way, or else gives it its keys. */
  #advance(place: Place): void {
    place.blocker = this.#blockerOf(place);
    if (place.blocker !== undefined) {
      place.blocker.followers.add(place);
      return;
    }
    this.#unlist(place);
    place.isHeld = true;
    this.#list(place);
    place.proceed();
  }

  #blockerOf(place: Place): Place | undefined {
    const { ranges, read, written } = place;
    for (const name of written) {
      const other = nearestBefore(place, this.#writers.get(name)) ?? nearestBefore(place, this.#readers.get(name));
      if (other !== undefined) return other;
    }
    for (const name of read) {
      const other = nearestBefore(place, this.#writers.get(name));
      if (other !== undefined) return other;
    }
    const scanner = nearestBefore(place, this.#scanners, (other) => reachInto(other.ranges, written));
    if (scanner !== undefined || ranges.length === 0) return scanner;
    return nearestBefore(place, this.#all, (other) => reachInto(ranges, other.written));
  }

  #list(place: Place): void {
    this.#eachList(place, (list) => list.splice(positionOf(place, list), 0, place));
  }

  #unlist(place: Place): void {
    this.#eachList(place, (list) => list.splice(positionOf(place, list), 1));
  }

  /** Changes each list to which a place belongs. The list of a key exists only while it has a place. */
  #eachList({ ranges, read, written }: Place, change: (list: Place[]) => void): void {
    const changeIn = (lists: Map<string, Place[]>, name: string): void => {
      const list = lists.get(name) ?? [];
      change(list);
      if (list.length === 0) lists.delete(name);
      else lists.set(name, list);
    };
    change(this.#all);
    if (ranges.length > 0) change(this.#scanners);
    for (const name of written) changeIn(this.#writers, name);
    for (const name of read) changeIn(this.#readers, name);
  }
}

function isBefore(one: Place, other: Place): boolean {
  if (one.isHeld !== other.isHeld) return one.isHeld;
  return one.age === other.age ? one.number < other.number : one.age < other.age;
}

function positionOf(place: Place, list: readonly Place[]): number {
  return firstWhere(0, list.length, (at) => !isBefore(list[at] as Place, place));
}

/** Adds the held places of a list; with `scanned`, only those whose ranges have that name. */
function addHeld(holders: Place[], list: readonly Place[] | undefined, scanned?: string): void {
  if (list === undefined) return;
  for (const place of list) {
    if (!place.isHeld) return;
    if (scanned === undefined || reachInto(place.ranges, [scanned])) holders.push(place);
  }
}

/** The last place of another owner before `place` in a list, among those for which `conflicts` holds. */
function nearestBefore(
  place: Place,
  list: readonly Place[] = [],
  conflicts: (other: Place) => boolean = () => true,
): Place | undefined {
  for (let at = positionOf(place, list) - 1; at >= 0; at -= 1) {
    const other = list[at] as Place;
    if (other.owner !== place.owner && conflicts(other)) return other;
  }
  return undefined;
}

/** Whether a range has one of the names, which are in ascending order. */
function reachInto(ranges: readonly NamedRange[], names: readonly string[]): boolean {
  return ranges.some(({ end, start }) => {
    const first = names[firstWhere(0, names.length, (at) => (names[at] as string) >= start)];
    return first !== undefined && (end === undefined || first < end);
  });
}
