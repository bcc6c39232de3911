import { inspect, isDeepStrictEqual } from 'node:util';
import TinyQueue from 'tinyqueue';
import type { Operation } from '../history/operation.ts';
import type { SearchResult } from './register-search.ts';
import type { Violation } from './verdict.ts';

/*
 * A search over the prefixes of all orders, which remembers the configurations that it has met. The register's search knows what each
 * call does, and prunes by that. This one can only ask the model.
 *
 * It follows the longest prefix first, and so passes a valid history in about one step for each operation. A call of unknown outcome
 * may fit in anywhere, and a depth-first search would try all subsets of those at every dead end. So each that is used sets a prefix
 * back in the queue. The order changes only the time: a history is convicted when the queue is empty.
 *
 * Source: Wing & Gong 1993; Lowe, Testing for linearizability, 2017.
 */

/** The functions of a model, over operations. */
export interface SearchedModel<State> {
  step(state: State, operation: Operation): readonly [boolean, State];
  equal(a: State, b: State): boolean;
}

/** The beginning of an order. Calls with a known outcome are numbered by their return. */
interface Prefix<State> {
  readonly state: State;
  /** The first known call that has not taken effect. */
  readonly first: number;
  /** The later known calls that have, in ascending order. */
  readonly ahead: readonly number[];
  /** Bit set of the unknown calls that have taken effect. */
  readonly unknown: bigint;
  readonly rank: number;
  readonly last: Operation | undefined;
  readonly before: Prefix<State> | undefined;
}

/** A prefix with one more unknown call ranks as one with so many fewer known calls. */
const unknownCost = 6;
/** The first prefixes with the same known calls have used the fewest unknown ones. A later one is compared only with those, and with its equals. */
const mostCompared = 32;
const shownHistory = 3;

/** Searches for an order of some operations that a model allows. */
export class ModelSearch<State> {
  readonly #model: SearchedModel<State>;
  readonly #known: readonly Operation[];
  readonly #unknown: readonly Operation[];
  /** For each unknown call, the last earlier one that asks for the same, or -1. It can stand in, and so is used first. */
  readonly #twins: readonly number[];
  /** For each known call, itself and the later ones that are under way when it returns. */
  readonly #concurrent: number[][];
  readonly #seen = new Map<string, Prefix<State>[]>();
  readonly #open = new TinyQueue<Prefix<State>>([], (a, b) => b.rank - a.rank);
  #steps = 0;

  constructor(operations: readonly Operation[], model: SearchedModel<State>) {
    const known = operations.filter(({ outcome }) => outcome === 'ok').sort((a, b) => a.returnOrder - b.returnOrder);
    this.#model = model;
    this.#known = known;
    this.#unknown = operations
      .filter(({ outcome }) => outcome === 'info')
      .sort((a, b) => a.invokeOrder - b.invokeOrder);
    this.#twins = this.#unknown.map(({ input, key, op }, at, all) =>
      all
        .slice(0, at)
        .findLastIndex((other) => other.op === op && other.key === key && isDeepStrictEqual(other.input, input)),
    );
    this.#concurrent = known.map(() => []);
    for (const [at, { invokeOrder }] of known.entries()) {
      for (let other = at; (known[other]?.returnOrder ?? -Infinity) > invokeOrder; other -= 1)
        this.#concurrent[other]?.push(at);
    }
  }

  run(state: State, maxSteps: number): SearchResult {
    let longest: Prefix<State> = {
      state,
      first: 0,
      ahead: [],
      unknown: 0n,
      rank: 0,
      last: undefined,
      before: undefined,
    };
    this.#add(longest);
    for (let prefix = this.#open.pop(); prefix !== undefined; prefix = this.#open.pop()) {
      if (prefix.first === this.#known.length) return { outcome: 'valid', steps: this.#steps };
      if (this.#steps > maxSteps) return { outcome: 'undecided', steps: this.#steps };
      if (prefix.first > longest.first) longest = prefix;
      this.#extendByKnown(prefix);
      this.#extendByUnknown(prefix);
    }
    return { outcome: 'violated', steps: this.#steps, violation: this.#violation(longest) };
  }

  #extendByKnown(before: Prefix<State>): void {
    for (const at of this.#concurrent[before.first] ?? []) {
      if (before.ahead.includes(at)) continue;
      const last = this.#known[at] as Operation;
      this.#steps += 1;
      const [isPossible, state] = this.#model.step(before.state, last);
      if (!isPossible) continue;
      const ahead = [...before.ahead, at].sort((a, b) => a - b);
      let { first } = before;
      for (; ahead[0] === first; first += 1) ahead.shift();
      // Of two prefixes of one length, that which follows the order of returns is the likelier.
      const rank = Math.ceil(before.rank) + 1 - (at - before.first) / this.#known.length;
      this.#add({ state, first, ahead, unknown: before.unknown, rank, last, before });
    }
  }

  #extendByUnknown(before: Prefix<State>): void {
    const { returnOrder } = this.#known[before.first] as Operation;
    for (const [at, last] of this.#unknown.entries()) {
      const unknown = before.unknown | (1n << BigInt(at));
      if (last.invokeOrder > returnOrder || unknown === before.unknown) continue;
      const twin = this.#twins[at] ?? -1;
      if (twin >= 0 && (before.unknown & (1n << BigInt(twin))) === 0n) continue;
      this.#steps += 1;
      const [isPossible, state] = this.#model.step(before.state, last);
      if (isPossible) this.#add({ ...before, state, unknown, rank: before.rank - unknownCost, last, before });
    }
  }

  /** A prefix is needless beside one that has the same known calls and state, and has used no unknown call that it has not. */
  #add(prefix: Prefix<State>): void {
    const { ahead, first, state, unknown } = prefix;
    const key = `${first} ${ahead} ${Object(state) === state ? '' : String(state)}`;
    const covers = (other: Prefix<State>): boolean => {
      if ((other.unknown & unknown) !== other.unknown) return false;
      this.#steps += 1;
      return this.#model.equal(other.state, state);
    };
    let alike = this.#seen.getOrInsert(key, []);
    if (alike.length === mostCompared) {
      if (alike.some(covers)) return;
      alike = this.#seen.getOrInsert(`${unknown.toString(32)}: ${key}`, []);
    }
    if (alike.some(covers)) return;
    alike.push(prefix);
    this.#open.push(prefix);
  }

  #violation(longest: Prefix<State>): Violation {
    const stuck = this.#known[longest.first] as Operation;
    const witness = new Set(this.#concurrent[longest.first]?.map((at) => this.#known[at] as Operation));
    let prefix: Prefix<State> | undefined = longest;
    for (let shown = 0; shown < shownHistory && prefix?.last !== undefined; shown += 1) {
      witness.add(prefix.last);
      prefix = prefix.before;
    }
    const state = inspect(longest.state, { breakLength: Infinity, maxArrayLength: 16, maxStringLength: 80 });
    return {
      message: `no order explains the ${stuck.op} that returned at ${stuck.returnOrder}; one state before it is ${state}`,
      witness: [...witness].sort((a, b) => a.invokeOrder - b.invokeOrder),
    };
  }
}
