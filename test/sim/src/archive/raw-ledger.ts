// One caller writes each raw key, and never again after a write of unknown outcome. So the writes of a key have an order, and the times of
// the calls tell which of them a restore may show.
import type { RawClient } from '@flotilla/client';
import type { Random } from '@flotilla/runtime';
import type { LedgerState } from './transfer-ledger.ts';

interface Write {
  /** `undefined` for a deletion. */
  readonly value: string | undefined;
  readonly beganMs: number;
  acknowledgedMs?: number;
}

/** The times by which a state is judged. */
export interface RawMoment {
  /** The state has every write that was acknowledged before this time. */
  readonly hasUntilMs: number;
  /** The state has no write that was begun after this time. */
  readonly lacksAfterMs: number;
}

const prefix = 'raw/';
const families = ['default', 'default', 'write', 'lock'];

/** The number of raw keys. Most of them are written a few times at most, so that a later write seldom hides a lost one. */
export const rawKeyCount = 60;

/** A raw key as its user has it. */
export function rawKeyOf(number: number): string {
  return `${prefix}${String(number).padStart(2, '0')}`;
}

/** Reads the ledger's keys of all column families. */
export async function readRawState(client: RawClient): Promise<LedgerState> {
  const state = new Map<string, string>();
  const range = { start: Buffer.from(prefix), end: Buffer.from(`${prefix}~`) };
  for (const columnFamily of new Set(families)) {
    for await (const { key, value } of client.scan(range, { columnFamily, timeoutMs: 60_000 })) {
      // Other parts of the simulation write longer keys behind the start of a region.
      if (key.length === rawKeyOf(0).length)
        state.set(`${Buffer.from(key)} in ${columnFamily}`, Buffer.from(value).toString());
    }
  }
  return state;
}

/** Writes raw keys, remembers the writes, and judges what a restore has brought back. */
export class RawLedger {
  readonly #nowMs: () => number;
  readonly #writes = new Map<string, Write[]>();
  #count = 0;

  /** `nowMs` is the Unix time. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Puts or deletes some key. */
  async write(client: RawClient, random: Random): Promise<void> {
    const key = Buffer.from(rawKeyOf(random.integer(0, rawKeyCount)));
    const columnFamily = families[random.integer(0, families.length)];
    const name = `${key} in ${columnFamily}`;
    const writes = this.#writes.get(name) ?? [];
    if (writes.some(({ acknowledgedMs }) => acknowledgedMs === undefined)) return;
    this.#count += 1;
    const isDeletion = writes.length > 0 && random.integer(0, 2) === 0;
    const value = isDeletion ? undefined : `write ${this.#count}`.padEnd(this.#count % 5 === 0 ? 400 : 0, '.');
    const write: Write = { value, beganMs: this.#nowMs() };
    this.#writes.set(name, [...writes, write]);
    try {
      if (value === undefined) await client.delete(key, { columnFamily });
      else await client.put(key, Buffer.from(value), { columnFamily });
      write.acknowledgedMs = this.#nowMs();
    } catch {
      // The write may take effect at any later time.
    }
  }

  /** What is wrong with the raw keys of a state, if anything. */
  judge(state: LedgerState, moment: RawMoment): string | undefined {
    for (const name of new Set([...this.#writes.keys(), ...state.keys()])) {
      if (!name.startsWith(prefix) || this.#countShown(name, state, moment) !== undefined) continue;
      const told = (this.#writes.get(name) ?? []).map(
        ({ acknowledgedMs, value }) =>
          `${value?.slice(0, 12) ?? 'a deletion'} at ${acknowledgedMs && acknowledgedMs - moment.hasUntilMs} ms`,
      );
      return `${name} is ${state.get(name)?.slice(0, 12)}, and its writes were ${told.join(', ')}`;
    }
    return undefined;
  }

  /** As `judge`, for a database that goes on in the place of another. The writes that it lacks, from `sinceMs` on, are given up. */
  judgeSuccessor(state: LedgerState, sinceMs: number): string | undefined {
    const moment = { hasUntilMs: sinceMs, lacksAfterMs: this.#nowMs() };
    const complaint = this.judge(state, moment);
    for (const [name, writes] of this.#writes)
      this.#writes.set(name, writes.slice(0, this.#countShown(name, state, moment)));
    return complaint;
  }

  /** How many of a key's writes the state shows; `undefined` if no number fits the moment. */
  #countShown(name: string, state: LedgerState, { hasUntilMs, lacksAfterMs }: RawMoment): number | undefined {
    const writes = this.#writes.get(name) ?? [];
    const least =
      writes.findLastIndex(({ acknowledgedMs = Number.POSITIVE_INFINITY }) => acknowledgedMs < hasUntilMs) + 1;
    for (let count = writes.findLastIndex(({ beganMs }) => beganMs <= lacksAfterMs) + 1; count >= least; count -= 1) {
      if (writes[count - 1]?.value === state.get(name)) return count;
    }
    return undefined;
  }
}
