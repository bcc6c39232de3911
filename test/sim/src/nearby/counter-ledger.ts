// The judge of nearby reads. Every key holds a counter that only rises, so that "older" is "lower". Times are the world's, whatever the
// clocks of nodes and clients show.

/** A counter for each of some keys. */
export type Counters = ReadonlyMap<string, number>;

/** What a read has to show, as of its beginning. */
export interface Demand {
  readonly reader: string;
  readonly call: string;
  readonly maxStaleMs: number;
  /** What anybody knew to be committed `maxStaleMs` earlier. */
  readonly recent: Counters;
  /** What the reader had written or seen, and what those writes of others came after. */
  readonly known: Counters;
}

/** The attempts to give a key one value. */
interface Attempts {
  readonly writers: Set<string>;
  /** What was committed before the first of them began, and so before the value. */
  readonly after: Counters;
}

/** Keeps what was written and read, and tells the first read that broke a promise. */
export class CounterLedger {
  violation: string | undefined;
  readonly #nowMs: () => number;
  /** What anybody knew to be committed, at each time at which that grew. */
  readonly #committed: { readonly atMs: number; readonly counters: Counters }[] = [];
  readonly #known = new Map<string, Counters>();
  /** By key and value. */
  readonly #attempts = new Map<string, Attempts>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Notes that a call of `writer`, which began at `beganMs`, may give a key a value. */
  attempt(writer: string, key: string, value: number, beganMs: number): void {
    const earlier = this.#attempts.get(`${key} ${value}`);
    const after = this.#committedBefore(beganMs);
    this.#attempts.set(`${key} ${value}`, {
      writers: new Set([...(earlier?.writers ?? []), writer]),
      after: earlier === undefined ? after : lowest(earlier.after, after),
    });
  }

  /** Notes what a client has written or read. It also knows what the writes of others came after. */
  learn(client: string, counters: Counters): void {
    let known = highest(this.#known.get(client) ?? new Map(), counters);
    for (const [key, value] of counters) {
      const attempts = this.#attempts.get(`${key} ${value}`);
      if (attempts?.writers.has(client) === false) known = highest(known, attempts.after);
    }
    this.#known.set(client, known);
    this.#committed.push({
      atMs: this.#nowMs(),
      counters: highest(this.#committed.at(-1)?.counters ?? new Map(), counters),
    });
  }

  demand(reader: string, call: string, maxStaleMs: number): Demand {
    const recent = this.#committedBefore(this.#nowMs() - maxStaleMs);
    return { reader, call, maxStaleMs, recent, known: this.#known.get(reader) ?? new Map() };
  }

  /** Judges the counters of one snapshot. Returns whether the snapshot lacks something that was committed before the read began. */
  judge(demand: Demand, found: Counters, beganMs: number): boolean {
    const { call, known, maxStaleMs, reader, recent } = demand;
    const complain = (check: string, text: string | undefined): void => {
      if (text !== undefined) this.violation ??= `${check}: ${call} of ${reader} at ${Math.round(beganMs)} ms: ${text}`;
    };
    complain('staleness', shortfall(found, recent, `committed more than ${maxStaleMs} ms earlier`));
    complain('session', shortfall(found, known, 'known to this client'));
    for (const [key, value] of found) {
      const after = this.#attempts.get(`${key} ${value}`)?.after;
      if (after !== undefined) complain('snapshot', shortfall(found, after, `committed before ${key} became ${value}`));
    }
    return shortfall(found, this.#committedBefore(beganMs), '') !== undefined;
  }

  #committedBefore(timeMs: number): Counters {
    return this.#committed.findLast(({ atMs }) => atMs < timeMs)?.counters ?? new Map();
  }
}

function shortfall(found: Counters, wanted: Counters, reason: string): string | undefined {
  const short = [...found].find(([key, value]) => value < (wanted.get(key) ?? 0));
  return short && `${short[0]} is ${short[1]}, but ${wanted.get(short[0]) ?? 0} was ${reason}`;
}

function highest(one: Counters, other: Counters): Counters {
  return new Map([...one, ...[...other].filter(([key, value]) => value > (one.get(key) ?? 0))]);
}

function lowest(one: Counters, other: Counters): Counters {
  return new Map([...one].map(([key, value]) => [key, Math.min(value, other.get(key) ?? 0)]));
}
