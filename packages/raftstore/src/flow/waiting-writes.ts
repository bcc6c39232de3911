import type { Clock, TimerHandle, Timers } from '@flotilla/runtime';
import type { Allowance } from './allowance.ts';

/** How often waiting writes are looked at. Those that leave together share a log entry. */
const roundMs = 5;

/** A write that has to be paid for from some allowances. */
export interface PacedWrite {
  readonly bytes: number;
  readonly allowances: readonly Allowance[];
  /** Called once, when the write may go on. */
  readonly pass: () => void;
  /** Called instead of `pass` when the write has waited for too long. Without it the write waits as long as it takes. */
  readonly giveUp?: () => void;
}

interface WaitingWrite extends PacedWrite {
  readonly sinceMs: number;
}

/**
 * Writes that wait for their allowances, in lanes. A lane keeps its order, and the lanes take turns. So a write to a quiet region does
 * not wait behind those to a busy one, nor behind those to a region that has a slow replica.
 */
export class WaitingWrites {
  readonly #clock: Clock;
  readonly #timers: Pick<Timers, 'after'>;
  readonly #maxWaitMs: number;
  /** The lane whose turn is next comes first. No lane is empty. */
  readonly #lanes = new Map<number, WaitingWrite[]>();
  #bytes = 0;
  #timer: TimerHandle | undefined;

  constructor(runtime: { readonly clock: Clock; readonly timers: Pick<Timers, 'after'> }, maxWaitMs: number) {
    this.#clock = runtime.clock;
    this.#timers = runtime.timers;
    this.#maxWaitMs = maxWaitMs;
  }

  /** Bytes of all writes that wait. */
  get bytes(): number {
    return this.#bytes;
  }

  hasLane(lane: number): boolean {
    return this.#lanes.has(lane);
  }

  /** Lets the write pass at once, or has it wait; returns whether it waits. */
  add(lane: number, write: PacedWrite): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#lanes.size === 0 && pay(write, nowMs)) {
      write.pass();
      return false;
    }
    const writes = this.#lanes.getOrInsert(lane, []);
    writes.push({ ...write, sinceMs: nowMs });
    this.#bytes += write.bytes;
    this.#arm();
    return true;
  }

  /** Ends every wait: a write gives up if it can, and passes otherwise. */
  clear(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const writes = [...this.#lanes.values()].flat();
    this.#lanes.clear();
    this.#bytes = 0;
    for (const { giveUp, pass } of writes) (giveUp ?? pass)();
  }

  #arm(): void {
    this.#timer ??= this.#timers.after(roundMs, () => {
      this.#timer = undefined;
      this.#release();
      if (this.#lanes.size > 0) this.#arm();
    });
  }

  /** A lane that has had its turn goes to the end of the map, where this loop meets it again. */
  #release(): void {
    const nowMs = this.#clock.monotonicMs();
    const ends: (() => void)[] = [];
    for (const [lane, writes] of this.#lanes) {
      const write = writes[0] as WaitingWrite;
      const isLate = nowMs - write.sinceMs >= this.#maxWaitMs;
      const end = (isLate ? write.giveUp : undefined) ?? (pay(write, nowMs) ? write.pass : undefined);
      if (end === undefined) continue;
      ends.push(end);
      writes.shift();
      this.#bytes -= write.bytes;
      this.#lanes.delete(lane);
      if (writes.length > 0) this.#lanes.set(lane, writes);
    }
    for (const end of ends) end();
  }
}

function pay({ allowances, bytes }: PacedWrite, nowMs: number): boolean {
  if (!allowances.every((allowance) => allowance.isOpen(nowMs))) return false;
  for (const allowance of allowances) allowance.take(bytes);
  return true;
}
