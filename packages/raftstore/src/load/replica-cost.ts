// What a replica costs its store, and which keys cause that cost.
//
// The cost is counted and not timed: one thread serves all regions in shared batches, and a simulation has no CPU time. The scheduler
// divides the CPU time of a store among its replicas in proportion to their costs, so only the ratios of the prices have to be right.
import type { schedulerpb } from '@flotilla/protocol';

/** The prices of work, in microseconds of a typical processor. */
const prices = {
  /** Decoding a request, checking it, and answering. */
  request: 40,
  /** Each key that a request reads. */
  keyRead: 15,
  /** Each key that a request writes: the leader's decision and its proposal. */
  keyWritten: 60,
  /** A scan, apart from the records that it passes. */
  scan: 150,
  /** A raft message that arrives, with the one that answers it. */
  message: 80,
  /** The write to the log that a message with entries causes, or a leader's own. */
  append: 150,
  recordApplied: 10,
  byteApplied: 0.01,
  recordPassed: 3,
  bytePassed: 0.002,
} as const;

/** What a request does with its keys. */
export type RequestKind = 'read' | 'write' | 'scan';

/** The first and the last key of the cluster that a request uses together. Regions may begin at both. */
export type KeySpan = readonly [first: Uint8Array, last: Uint8Array];

/** Takes note of the requests that a region's leader serves. */
export interface RequestMeter {
  /**
   * `spanOf` is called only for the few requests that are sampled, with one of the keys, drawn evenly.
   * It returns `undefined` if the keys say nothing of where the load lies.
   */
  noteRequest<Key>(
    kind: RequestKind,
    keys: readonly Key[],
    spanOf: (keys: readonly Key[], drawn: Key) => KeySpan | undefined,
  ): void;
}

/** Samples are cut to this length, so that long keys do not blow up a heartbeat. */
export const sampledKeyBytes = 256;

/** At this many samples, neighbours are paired and one of each pair stays. */
const mostSamples = 64;
/** The mean cost between two samples at the start of an interval. It doubles whenever the samples are thinned. */
const firstStride = 1000;
const noKey = new Uint8Array(0);
const noSamples: readonly schedulerpb.KeySample[] = [];

/** The cost of one replica since the store's last heartbeat, with a sample of its requests in which each counts by its cost. */
export class ReplicaCost implements RequestMeter {
  #cost = 0;
  #samples: schedulerpb.KeySample[] | undefined;
  readonly #firstStride: number;
  #stride: number;
  /** The cost of the requests since the last sample, and the cost at which the next one is due. */
  #unsampled = 0;
  #dueAt: number;
  /** The state of a generator of its own, so that sampling draws nothing from the random numbers of the store. */
  #seed = 1;
  #version = 0;
  #wasLeader = false;

  /** `scale` is the factor by which costs are reported: the higher it is, the more requests are sampled. */
  constructor(scale = 1) {
    this.#firstStride = firstStride / scale;
    this.#stride = this.#firstStride;
    this.#dueAt = this.#firstStride;
  }

  noteRequest<Key>(
    kind: RequestKind,
    keys: readonly Key[],
    spanOf: (keys: readonly Key[], drawn: Key) => KeySpan | undefined,
  ): void {
    const keyPrice = kind === 'read' ? prices.keyRead : kind === 'write' ? prices.keyWritten : prices.scan;
    const cost = prices.request + keys.length * keyPrice;
    this.#cost += cost;
    this.#unsampled += cost;
    if (this.#unsampled < this.#dueAt) return;
    const drawn = keys[Math.floor(this.#fraction() * keys.length)];
    const span = drawn === undefined ? undefined : spanOf(keys, drawn);
    if (span !== undefined) this.#keep(span, this.#unsampled);
    this.#unsampled = 0;
    // Even gaps would always meet the same request of a load that repeats itself.
    this.#dueAt = 2 * this.#stride * this.#fraction();
  }

  noteMessage(hasEntries: boolean): void {
    this.#cost += hasEntries ? prices.message + prices.append : prices.message;
  }

  noteLeaderAppend(): void {
    this.#cost += prices.append;
  }

  noteApplied(bytes: number, records: number): void {
    this.#cost += records * prices.recordApplied + bytes * prices.byteApplied;
  }

  notePassed(bytes: number, records: number): void {
    this.#cost += records * prices.recordPassed + bytes * prices.bytePassed;
  }

  /** The cost of the present interval so far. */
  get cost(): number {
    return this.#cost;
  }

  get samples(): readonly schedulerpb.KeySample[] {
    return this.#samples ?? noSamples;
  }

  /** Begins the next interval. Returns whether the replica had the same range and role when the last one began. */
  restart(version: number, isLeader: boolean): boolean {
    const isSteady = version === this.#version && isLeader === this.#wasLeader;
    this.#version = version;
    this.#wasLeader = isLeader;
    this.#cost = 0;
    this.#samples = undefined;
    this.#stride = this.#firstStride;
    this.#unsampled = 0;
    this.#dueAt = this.#firstStride;
    return isSteady;
  }

  #keep([first, last]: KeySpan, cost: number): void {
    // Copies, since a key may be a window on a large message.
    const firstKey = new Uint8Array(first);
    const lastKey = Buffer.compare(first, last) === 0 ? noKey : new Uint8Array(last);
    this.#samples ??= [];
    this.#samples.push({ firstKey, lastKey, cost });
    if (this.#samples.length < mostSamples) return;
    const thinned: schedulerpb.KeySample[] = [];
    for (let at = 0; at < mostSamples; at += 2) {
      const earlier = this.#samples[at] as schedulerpb.KeySample;
      const later = this.#samples[at + 1] as schedulerpb.KeySample;
      const both = earlier.cost + later.cost;
      thinned.push({ ...(this.#fraction() * both < earlier.cost ? earlier : later), cost: both });
    }
    this.#samples = thinned;
    this.#stride *= 2;
  }

  /** Park and Miller's minimal standard generator. */
  #fraction(): number {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed / 2_147_483_647;
  }
}
