// Counts that cost no conflicts and no pass over the jobs. Each transaction writes what it has changed under a key of its own,
// count/START. Now and then a writer folds those records into one, count/sum.
//
// A delayed job becomes a waiting one without any write. So delayed jobs are also counted by the span of time in which they are due. A span
// is about a thirty-second of the delay, as long as a power of two, and aligned to its length: of two spans that overlap, one lies
// within the other. Only the jobs of the longest span that has begun have to be counted one by one.

import { limits } from './queue-limits.ts';

/** A record below `count/`. */
interface StoredTally {
  readonly queued?: number;
  readonly failed?: number;
  /** By `START+LENGTH` in milliseconds. */
  readonly spans?: Readonly<Record<string, number>>;
}

/** A change of a queue's counts, or the sum of such changes. */
export class Tally {
  /** Waiting and delayed jobs. */
  queued = 0;
  failed = 0;
  readonly #spans = new Map<string, number>();

  get isEmpty(): boolean {
    return this.queued === 0 && this.failed === 0 && this.#spans.size === 0;
  }

  /** Counts a job that is put into `due/`, or with -1 one that is removed from there before a worker has taken it. */
  countQueued(by: 1 | -1, dueMs: number, delayMs: number): void {
    this.queued += by;
    if (delayMs === 0) return;
    const lengthMs = Math.max(limits.shortestSpanMs, 2 ** (Math.floor(Math.log2(delayMs)) - 5));
    this.#addToSpan(`${dueMs - (dueMs % lengthMs)}+${lengthMs}`, by);
  }

  addRecord({ failed = 0, queued = 0, spans = {} }: StoredTally): void {
    this.queued += queued;
    this.failed += failed;
    for (const [span, jobs] of Object.entries(spans)) this.#addToSpan(span, jobs);
  }

  /** Leaves out the spans that are over. */
  toRecord(nowMs: number): string {
    const spans = [...this.#spans].filter(([span]) => boundsOf(span).endMs > nowMs);
    return JSON.stringify({
      queued: this.queued,
      failed: this.failed || undefined,
      spans: spans.length === 0 ? undefined : Object.fromEntries(spans),
    });
  }

  /** The number of jobs that are due from `fromMs` on, which is the first time after `nowMs` for which the spans tell it. */
  dueLater(nowMs: number): { readonly fromMs: number; readonly jobs: number } {
    const spans = [...this.#spans].map(([span, jobs]) => ({ ...boundsOf(span), jobs }));
    const fromMs = Math.max(nowMs + 1, ...spans.filter(({ startMs }) => startMs <= nowMs).map(({ endMs }) => endMs));
    return { fromMs, jobs: spans.reduce((sum, { jobs, startMs }) => (startMs >= fromMs ? sum + jobs : sum), 0) };
  }

  #addToSpan(span: string, jobs: number): void {
    const sum = (this.#spans.get(span) ?? 0) + jobs;
    if (sum === 0) this.#spans.delete(span);
    else this.#spans.set(span, sum);
  }
}

function boundsOf(span: string): { readonly startMs: number; readonly endMs: number } {
  const [startMs = 0, lengthMs = 0] = span.split('+').map(Number);
  return { startMs, endMs: startMs + lengthMs };
}
