import type { Collection } from '@flotilla/collection';
import { parseVersion, versionBehind } from '@flotilla/collection';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { physicalOf } from '@flotilla/txn-format';
import { dueMsAt, prefixOf } from './queue-records.ts';
import type { RoundResult } from './worker-round.ts';

/** Whom a lookout tells. */
export interface LookoutListener {
  /** There may be something to take. */
  readonly onJobs: () => void;
  readonly onError: (error: unknown) => void;
}

/** How often a working worker looks at the leases of others, and for jobs behind its place. */
const lookEveryMs = 1_000;
/** The database's time stands still for a moment after a start, and may jump later. */
const minSleepMs = 5;
const maxSleepMs = 60_000;
/** A worker that has not caught up during this many changes gains nothing from its watch. */
const maxChangesBehind = 1_024;

/**
 * Tells a worker when and where to look for jobs. The worker's place in the queue moves forward, so that its rounds pass no deleted keys.
 * Jobs that appear behind that place are found by the watch, which runs while the worker keeps up, or else by a scan beside the rounds.
 */
export class JobLookout {
  readonly #records: Collection<string>;
  readonly #runtime: Runtime;
  readonly #listener: LookoutListener;
  readonly #closing = new AbortController();
  #from = '';
  /** The lowest place that was noted since the last round began. */
  #noted: string | undefined;
  /** The last round that left nothing: it has seen the jobs up to this version, from this place on. */
  #caughtUp = { version: '', from: '' };
  #watch: AbortController | undefined;
  #changesBehind = 0;
  #isScanning = false;
  #lookAtMs = Number.NEGATIVE_INFINITY;
  #alarm: { readonly atMs: number; readonly timer: TimerHandle } | undefined;

  constructor(records: Collection<string>, runtime: Runtime, listener: LookoutListener) {
    this.#records = records;
    this.#runtime = runtime;
    this.#listener = listener;
  }

  /** Where a round that begins now looks for jobs, and whether it has to look at the leases too. */
  beginRound(): { readonly from: string; readonly looksAtLeases: boolean } {
    if (this.#noted !== undefined && this.#noted < this.#from) this.#from = this.#noted;
    this.#noted = undefined;
    const isTime = this.#runtime.clock.monotonicMs() >= this.#lookAtMs;
    return { from: this.#from, looksAtLeases: isTime && !this.#closing.signal.aborted };
  }

  endRound({ head, leaseEndMs, lowestPlace, start }: RoundResult, hasLookedAtLeases: boolean): void {
    if (this.#closing.signal.aborted) return;
    const nowMs = physicalOf(start);
    if (head?.hasMore === true) this.#listener.onJobs();
    else if (head !== undefined) {
      this.#caughtUp = { version: versionBehind(start), from: this.#from };
      this.#changesBehind = 0;
      if (this.#watch === undefined) void this.#follow(this.#caughtUp.version);
    }
    this.#from = head?.from ?? this.#from;
    if (lowestPlace !== undefined) this.#note(lowestPlace, nowMs);
    for (const atMs of [head?.nextDueMs, leaseEndMs]) if (atMs !== undefined) this.#wakeIn(atMs - nowMs);
    const monotonicMs = this.#runtime.clock.monotonicMs();
    if (hasLookedAtLeases) this.#lookAtMs = monotonicMs + lookEveryMs;
    if (hasLookedAtLeases && !this.#isScanning) void this.#scanBehind();
    // A whole look has to follow the last round: another worker may have taken a job meanwhile, and may die.
    else this.#wakeIn(this.#lookAtMs - monotonicMs);
  }

  close(): void {
    this.#closing.abort();
    this.#watch?.abort();
    this.#alarm?.timer.cancel();
  }

  /** Notes a job that was there at `nowMs`, by the database's time. */
  #note(place: string, nowMs: number): void {
    if (this.#noted === undefined || place < this.#noted) this.#noted = place;
    const leftMs = dueMsAt(place) - nowMs;
    if (leftMs > 0) this.#wakeIn(leftMs);
    else this.#listener.onJobs();
  }

  /** Only the earliest alarm is kept. The round that follows it finds out about the later ones. */
  #wakeIn(wantedMs: number): void {
    const { clock, timers } = this.#runtime;
    const delayMs = Math.min(maxSleepMs, Math.max(minSleepMs, Math.ceil(wantedMs)));
    const atMs = clock.monotonicMs() + delayMs;
    if (this.#closing.signal.aborted || (this.#alarm !== undefined && this.#alarm.atMs <= atMs)) return;
    this.#alarm?.timer.cancel();
    const timer = timers.after(delayMs, () => {
      this.#alarm = undefined;
      this.#listener.onJobs();
    });
    this.#alarm = { atMs, timer };
  }

  async #follow(after: string): Promise<void> {
    this.#watch = new AbortController();
    try {
      for await (const change of this.#records.watch({ prefix: prefixOf.due }, { after, signal: this.#watch.signal })) {
        this.#changesBehind += 1;
        if (this.#changesBehind > maxChangesBehind) break;
        if (change.type !== 'put') continue;
        const place = change.key.slice(prefixOf.due.length);
        if (change.version <= this.#caughtUp.version && place >= this.#caughtUp.from) continue;
        this.#note(place, physicalOf(parseVersion('version', change.version).commit));
      }
      this.#listener.onJobs();
    } catch (error) {
      this.#fail(error);
    }
    this.#watch = undefined;
  }

  async #scanBehind(): Promise<void> {
    this.#isScanning = true;
    try {
      const range = { start: prefixOf.due, end: prefixOf.due + this.#from, limit: 1, signal: this.#closing.signal };
      for await (const key of this.#records.keys(range)) {
        this.#note(key.slice(prefixOf.due.length), Number.POSITIVE_INFINITY);
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#isScanning = false;
  }

  #fail(error: unknown): void {
    if (this.#closing.signal.aborted) return;
    this.#listener.onError(error);
    this.#wakeIn(lookEveryMs);
  }
}
