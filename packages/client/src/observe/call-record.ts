// What one call has done, and where its time went. The record travels in the asynchronous context, so that a wait deep in a client needs
// no argument to find it. Only a call that is traced, or may be reported as slow, has a record.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '@flotilla/runtime';

/** What a call can wait for. A moment at which it waits for several counts for the first of them. */
export const phases = ['admission', 'lock', 'commit', 'leader', 'scheduler'] as const;

/** One of `phases`. */
export type Phase = (typeof phases)[number];

const records = new AsyncLocalStorage<CallRecord | undefined>();
let isFollowing = false;

/** A transaction names at most this many of its collections. */
const maxCollections = 16;

/**
 * The facts of a call under way. What a call does also counts for the call around it, such as its transaction.
 *
 * Invariants: the times of the phases add up to no more than the call has taken. A record that has ended does not change, although work
 * that the call has begun in the background still finds it.
 */
export class CallRecord {
  /** How often a closure or a transaction of the call has run. */
  runs = 0;
  examinedRows = 0;
  cachedRows = 0;
  /** The rows that the calls within this one have returned. */
  innerRows = 0;
  /** The collections of the calls within this one. */
  collections: Set<string> | undefined;
  /** The call's span in the form of W3C's `traceparent`, if that span is sampled. */
  traceParent: string | undefined;
  readonly spentMs: Record<Phase, number> = { admission: 0, lock: 0, commit: 0, leader: 0, scheduler: 0 };
  readonly #waits: Record<Phase, number> = { admission: 0, lock: 0, commit: 0, leader: 0, scheduler: 0 };
  readonly #clock: Clock;
  #outer = currentCall();
  #sinceMs = 0;
  #hasEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Begins so many waits, or ends them if the number is negative. */
  noteWaits(phase: Phase, waits: number): void {
    if (this.#hasEnded) return;
    this.#settle();
    this.#waits[phase] += waits;
    this.#outer?.noteWaits(phase, waits);
  }

  /** Takes in that a request, which has just been answered, had waited at its store. */
  noteStoreWait(cause: 'admission' | 'lock', waitedMs: number): void {
    if (this.#hasEnded) return;
    const phase = this.#settle();
    if (phase === 'commit' || phase === 'leader') {
      const movedMs = Math.min(waitedMs, this.spentMs[phase]);
      this.spentMs[phase] -= movedMs;
      this.spentMs[cause] += movedMs;
    }
    this.#outer?.noteStoreWait(cause, waitedMs);
  }

  noteRun(): void {
    if (!this.#hasEnded) this.runs += 1;
  }

  noteExamined(rows: number, cached = 0): void {
    if (this.#hasEnded) return;
    this.examinedRows += rows;
    this.cachedRows += cached;
    this.#outer?.noteExamined(rows, cached);
  }

  noteCollection(collection: string | undefined): void {
    if (collection === undefined || this.#hasEnded) return;
    this.collections ??= new Set();
    if (this.collections.size < maxCollections) this.collections.add(collection);
  }

  end(collection: string | undefined, returnedRows: number): void {
    this.#settle();
    this.#hasEnded = true;
    const outer = this.#outer;
    this.#outer = undefined;
    if (outer === undefined || outer.#hasEnded) return;
    for (const phase of phases) if (this.#waits[phase] > 0) outer.noteWaits(phase, -this.#waits[phase]);
    outer.innerRows += returnedRows;
    outer.noteCollection(collection);
  }

  /** Gives the time since the last change to the phase that the call is in, and returns that phase. */
  #settle(): Phase | undefined {
    const nowMs = this.#clock.monotonicMs();
    const phase = phases.find((one) => this.#waits[one] > 0);
    if (phase !== undefined) this.spentMs[phase] += nowMs - this.#sinceMs;
    this.#sinceMs = nowMs;
    return phase;
  }
}

/** The record of the call to which the running code belongs. */
export function currentCall(): CallRecord | undefined {
  const record = isFollowing ? records.getStore() : undefined;
  return record?.hasEnded === false ? record : undefined;
}

/** Runs work as a part of a call, or of none. */
export function withinCall<Result>(record: CallRecord | undefined, work: () => Result): Result {
  isFollowing ||= record !== undefined;
  return isFollowing ? records.run(record, work) : work();
}

/** Counts the time until a promise settles for a phase of the current call. Returns the same promise, whose failure the caller has to handle. */
export function during<Result>(phase: Phase, wait: Promise<Result>): Promise<Result> {
  const record = currentCall();
  if (record !== undefined) follow(record, phase, wait);
  return wait;
}

function follow(record: CallRecord, phase: Phase, wait: Promise<unknown>): void {
  const end = (): void => record.noteWaits(phase, -1);
  record.noteWaits(phase, 1);
  wait.then(end, end);
}
