import { TransientMap } from '@flotilla/runtime';
import type { TransactionLimits } from '../limits.ts';

/** What a write adds to the raft command of its group. */
export interface GroupedWrite {
  readonly bytes: number;
  /** The `keyText` of its keys. */
  readonly names: readonly string[];
}

/** The keys and values of the writes that share a raft command. The first write may exceed them. */
export const maxGroupBytes = 1024 * 1024;
const maxGroupKeys = 2_048;

/** How the writes of a queue are run. */
export interface GroupedWrites<Write> {
  /** What the first step of a queue waits for, while more writes join. */
  before(write: Write): Promise<void> | undefined;
  /** Runs one step, answers its writes, and resolves with those that are left for the next. Never rejects. */
  run(group: Write[]): Promise<readonly Write[]>;
}

/**
 * Writes to a common key wait in one queue while a step is under way, and then share the next step. So a busy key costs one round of
 * raft for all its waiting callers. Invariant: a queue has one step at a time, and a key leads to a queue only while that is served.
 */
export class GroupCommit<Write extends GroupedWrite> {
  readonly #limits: TransactionLimits;
  readonly #kind: GroupedWrites<Write>;
  /** For each name its queue, and the last write there that has the name. */
  readonly #places = new TransientMap<string, { readonly queue: Write[]; last: Write }>();

  constructor(limits: TransactionLimits, kind: GroupedWrites<Write>) {
    this.#limits = limits;
    this.#kind = kind;
  }

  /** Whether a write would wait behind others. */
  hasQueueFor(write: Write): boolean {
    return this.#places.size > 0 && write.names.some((name) => this.#places.has(name));
  }

  /**
   * Each write joins the queue of one of its keys. The others make one new queue, as a step for each key would cost far more. Writes that
   * a step has left over go ahead of those that came meanwhile, which could otherwise overtake them again and again.
   */
  add(writes: readonly Write[], areLeftOver = false): void {
    const fresh: Write[] = [];
    for (const write of areLeftOver ? writes.toReversed() : writes) {
      const { names } = write;
      const places = names.map((name) => this.#places.get(name));
      const queue = places.find((place) => place !== undefined)?.queue ?? fresh;
      if (areLeftOver) queue.unshift(write);
      else queue.push(write);
      for (const [at, place] of places.entries()) {
        if (place === undefined) this.#places.set(names[at] as string, { queue, last: write });
        else if (place.queue === queue && !areLeftOver) place.last = write;
      }
    }
    if (fresh.length > 0) void this.#serve(fresh);
  }

  /** Removes from a list the first writes that fit into one raft command, at least one. */
  takeGroup(writes: Write[]): Write[] {
    let [count, bytes, keys] = [0, 0, 0];
    for (const write of writes) {
      bytes += write.bytes;
      keys += write.names.length;
      if (count > 0 && (count >= this.#limits.writesPerGroup || bytes > maxGroupBytes || keys > maxGroupKeys)) break;
      count += 1;
    }
    return writes.splice(0, count);
  }

  async #serve(queue: Write[]): Promise<void> {
    // At least the writes of this turn share the first step.
    await this.#kind.before(queue[0] as Write);
    while (queue.length > 0) {
      const group = this.takeGroup(queue);
      const left = await this.#kind.run(group);
      queue.unshift(...left);
      for (const write of group) {
        if (left.includes(write)) continue;
        for (const name of write.names) if (this.#places.get(name)?.last === write) this.#places.delete(name);
      }
    }
  }
}
