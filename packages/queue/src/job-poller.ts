import { type Collection, hearRetries, versionBehind } from '@flotilla/collection';
import type { TimerHandle } from '@flotilla/runtime';
import { type JobOffer, offerOf } from './job-offer.ts';
import { QueueClock } from './queue-clock.ts';
import { limits } from './queue-limits.ts';
import { dueMsAt, firstOrdinaryPlace, isPlace, prefixOf } from './queue-records.ts';
import type { RoundResult } from './worker-round.ts';

/** Whom a poller tells. */
export interface PollerListener {
  /** There may be something to take. */
  readonly onJobs: () => void;
  /** The queue has a schedule, which may be new. */
  readonly onSchedule: () => void;
  /** The clock has leapt ahead, so anything may be due, and leases may have ended. */
  readonly onLeap: () => void;
  readonly onError: (error: unknown) => void;
}

/** Where a round looks. */
export interface Poll {
  readonly from: string;
  readonly looksAtLeases: boolean;
  readonly mayFindPoisonJob: boolean;
}

/** The keys of the occurrences of schedules, and those of `due/`. */
const polledPrefix = 'due';

/**
 * Tells a worker when and where to look for jobs. The worker's place in the queue moves forward, so that its rounds pass no deleted keys.
 * Jobs that appear behind that place are found by the watch, which runs while the worker keeps up, or else by a scan beside the rounds.
 */
export class JobPoller {
  readonly #records: Collection<string>;
  readonly #clock: QueueClock;
  readonly #listener: PollerListener;
  readonly #closing = new AbortController();
  readonly #leaps: TimerHandle;
  #from = firstOrdinaryPlace;
  /** The lowest place that was noted since the last round began. */
  #noted: string | undefined;
  /** Whether there may be a poison job, and whether one was noted since the last round began. */
  #poison: 'none' | 'possible' | 'noted' = 'none';
  /** The last round that left nothing: it has seen the jobs up to this version, from this place on. */
  #caughtUp = { version: '', from: '' };
  /** By the database's time, until when no job is due but those that were noted since the last round began. */
  #emptyUntilMs = Number.NEGATIVE_INFINITY;
  /** How many places were noted since the last round began, and the watch's change for the first of them. */
  #notes = 0;
  #firstPut: Parameters<typeof offerOf>[0] | undefined;
  /** What `#emptyUntilMs` will be if the round under way takes its offer. */
  #emptyAfterOfferMs: number | undefined;
  /** Whether the next round has to look for what an alarm was set for. */
  #hasAlarmRung = false;
  #watch: AbortController | undefined;
  #changesBehind = 0;
  #isScanning = false;
  #lookAtMs = Number.NEGATIVE_INFINITY;
  #alarm: { readonly atMs: number; readonly timer: TimerHandle } | undefined;

  constructor(records: Collection<string>, clock: QueueClock, listener: PollerListener) {
    this.#records = records;
    this.#clock = clock;
    this.#listener = listener;
    this.#leaps = clock.onLeap(() => {
      // Living workers get the time to renew their leases.
      if (this.#lookAtMs < clock.localMs()) this.#lookAtMs = clock.localMs() + limits.pollEveryMs;
      this.#hasAlarmRung = true;
      listener.onLeap();
    });
  }

  /** The job that is next in the queue, if it is the only one and the watch has brought it. */
  get offer(): JobOffer | undefined {
    const put = this.#notes === 1 && this.#poison === 'none' && !this.#hasAlarmRung ? this.#firstPut : undefined;
    const offer = put !== undefined && put.version > this.#caughtUp.version ? offerOf(put) : undefined;
    return offer !== undefined && QueueClock.msOf(offer.commit) < this.#emptyUntilMs ? offer : undefined;
  }

  /** A round that takes the offer looks at nothing else. */
  beginRound(takesOffer: boolean): Poll {
    this.#emptyAfterOfferMs = takesOffer ? this.#emptyUntilMs : undefined;
    this.#emptyUntilMs = Number.NEGATIVE_INFINITY;
    this.#hasAlarmRung = false;
    this.#notes = 0;
    this.#firstPut = undefined;
    if (this.#noted !== undefined && this.#noted < this.#from) this.#from = this.#noted;
    this.#noted = undefined;
    if (this.#poison === 'noted') this.#poison = 'possible';
    const looksAtLeases = !takesOffer && this.#clock.localMs() >= this.#lookAtMs && !this.#closing.signal.aborted;
    return { from: this.#from, looksAtLeases, mayFindPoisonJob: this.#poison !== 'none' };
  }

  endRound(result: RoundResult, hasLookedAtLeases: boolean): void {
    if (this.#closing.signal.aborted) return;
    const { backlog, leaseEndMs, lowestPlace, rateEndMs, start } = result;
    const nowMs = QueueClock.msOf(start);
    this.#emptyUntilMs = this.#emptyAfterOfferMs ?? Number.NEGATIVE_INFINITY;
    if (backlog?.hasMore === true) this.#listener.onJobs();
    else if (backlog !== undefined) {
      this.#emptyUntilMs = backlog.nextDueMs ?? Number.POSITIVE_INFINITY;
      this.#caughtUp = { version: versionBehind(start), from: this.#from };
      this.#changesBehind = 0;
      if (this.#watch === undefined) void this.#follow(this.#caughtUp.version);
    }
    this.#from = backlog?.from ?? this.#from;
    if (backlog?.hasNoPoisonJob === true && this.#poison === 'possible') this.#poison = 'none';
    if (result.hasPutPoisonJob) this.#notePoisonJob();
    if (lowestPlace !== undefined) this.#note(lowestPlace, nowMs);
    for (const atMs of [backlog?.nextDueMs, leaseEndMs, rateEndMs]) if (atMs !== undefined) this.#wakeIn(atMs - nowMs);
    const localMs = this.#clock.localMs();
    if (hasLookedAtLeases) this.#lookAtMs = localMs + limits.pollEveryMs;
    // Without a watch, only looks find a new schedule while the rate holds the jobs back.
    if (rateEndMs !== undefined && this.#watch === undefined) this.#wakeIn(limits.pollEveryMs);
    if (hasLookedAtLeases && !this.#isScanning) void this.#scanBehind();
    // A whole look has to follow the last round: another worker may have taken a job meanwhile, and may die.
    else this.#wakeIn(this.#lookAtMs - localMs);
  }

  close(): void {
    this.#closing.abort();
    this.#watch?.abort();
    this.#leaps.cancel();
    this.#alarm?.timer.cancel();
  }

  /** Notes a key with the polled prefix that was there at `nowMs`, by the database's time. */
  #noteKey(key: string, nowMs: number): void {
    if (key.startsWith(prefixOf.occurrence)) this.#listener.onSchedule();
    if (!key.startsWith(prefixOf.due)) return;
    const place = key.slice(prefixOf.due.length);
    if (place < firstOrdinaryPlace) this.#notePoisonJob();
    else this.#note(place, nowMs);
  }

  #note(place: string, nowMs: number): void {
    this.#notes += 1;
    if (this.#noted === undefined || place < this.#noted) this.#noted = place;
    const leftMs = isPlace(place) ? dueMsAt(place) - nowMs : 0;
    if (leftMs > 0) this.#wakeIn(leftMs);
    else this.#listener.onJobs();
  }

  #notePoisonJob(): void {
    this.#poison = 'noted';
    this.#listener.onJobs();
  }

  /** Only the earliest alarm is kept. The round that follows it finds out about the later ones. */
  #wakeIn(wantedMs: number): void {
    const atMs = this.#clock.nextLookMs(wantedMs);
    if (this.#closing.signal.aborted || (this.#alarm !== undefined && this.#alarm.atMs <= atMs)) return;
    this.#alarm?.timer.cancel();
    const timer = this.#clock.at(atMs, () => {
      this.#alarm = undefined;
      this.#hasAlarmRung = true;
      this.#listener.onJobs();
    });
    this.#alarm = { atMs, timer };
  }

  async #follow(after: string): Promise<void> {
    this.#watch = new AbortController();
    try {
      const changes = this.#records.watch({ prefix: polledPrefix }, { after, signal: this.#watch.signal });
      // A watch outlasts an outage without a word. Meanwhile rounds look for jobs, and may get through where the watch does not.
      hearRetries(changes, (error) => this.#fail(error));
      for await (const change of changes) {
        this.#changesBehind += 1;
        if (this.#changesBehind > limits.maxChangesBehind) break;
        if (change.type !== 'put') continue;
        const { key, version } = change;
        const isSeen = version <= this.#caughtUp.version && key >= prefixOf.due + this.#caughtUp.from;
        if (isSeen) continue;
        if (this.#notes === 0 && key.startsWith(prefixOf.due)) this.#firstPut = change;
        this.#noteKey(key, QueueClock.msOfVersion(version));
      }
      this.#listener.onJobs();
    } catch (error) {
      this.#fail(error);
    }
    this.#firstPut = undefined;
    this.#watch = undefined;
  }

  /** Notes the first occurrence, the first poison job and the first other job. One request does if there is neither of the first two. */
  async #scanBehind(): Promise<void> {
    this.#isScanning = true;
    const end = prefixOf.due + this.#from;
    const { signal } = this.#closing;
    try {
      let lastKey = '';
      for (const start of [polledPrefix, prefixOf.due, prefixOf.due + firstOrdinaryPlace]) {
        if (lastKey >= start) continue;
        lastKey = end;
        for await (const key of this.#records.keys({ start, end, limit: 1, signal })) {
          this.#noteKey(key, Number.POSITIVE_INFINITY);
          lastKey = key;
        }
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#isScanning = false;
  }

  #fail(error: unknown): void {
    if (this.#closing.signal.aborted) return;
    this.#listener.onError(error);
    this.#wakeIn(limits.pollEveryMs);
  }
}
