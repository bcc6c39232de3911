import { Line } from '@flotilla/runtime';

/** The calls of further bursts share the last line. */
const mostLines = 8;

/**
 * The lines of one kind of call. A burst keeps its line to itself, and the calls of later turns begin another. So a call need not wait
 * until thousands before it have met their lock, which takes seconds of the processor. A burst of writes to one key keeps
 * its line to itself within a turn too.
 *
 * Invariant: the writes to one key stand in no more than one of these lines.
 */
export class BurstLines<Item> {
  lines: Line<Item>[] = [];
  readonly #burstSize: number;
  /** The line of each key that has waiting writes, and their number. */
  readonly #ofKey = new Map<string, { line: Line<Item>; writes: number }>();
  #turn = -1;

  /** A line of more than `burstSize` calls holds a burst. */
  constructor(burstSize: number) {
    this.#burstSize = burstSize;
  }

  get size(): number {
    return this.lines.reduce((sum, { size }) => sum + size, 0);
  }

  /** The line for a call of a turn. A write names its key, and has to `leave` with it when its wait has ended. */
  join(turn: number, key?: string): Line<Item> {
    if (turn !== this.#turn) {
      this.#turn = turn;
      this.lines = this.lines.filter(({ size }) => size > 0);
      const isBehindBurst = (this.lines.at(-1)?.size ?? Number.POSITIVE_INFINITY) > this.#burstSize;
      if (isBehindBurst && this.lines.length < mostLines) this.lines.push(new Line());
    }
    const last = this.lines.at(-1) as Line<Item>;
    if (key === undefined) return last;
    const known = this.#ofKey.get(key) ?? { line: last, writes: 0 };
    // The earlier writes have left an empty line, to begin or to wait for a stuck region.
    if (known.line.size === 0) known.line = last;
    known.writes += 1;
    this.#ofKey.set(key, known);
    if (known.line === last && known.writes > this.#burstSize && this.lines.length < mostLines)
      this.lines.push(new Line());
    return known.line;
  }

  /** How many writes to a key are waiting. */
  writesTo(key: string): number {
    return this.#ofKey.get(key)?.writes ?? 0;
  }

  leave(key: string): void {
    const known = this.#ofKey.get(key);
    if (known !== undefined && --known.writes === 0) this.#ofKey.delete(key);
  }
}
