// What a replica costs its store, and which keys cause that cost.
//
// The cost is counted and not timed: one thread serves all regions in shared batches, and a simulation has no CPU time. The scheduler
// divides the CPU time of a store among its replicas in proportion to their costs, so only the ratios of the prices have to be right.
import type { schedulerpb } from '@flotilla/protocol';
import { KeySampler, type KeySpan } from './key-sampler.ts';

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

/**
 * What the keys of a commit are. A region boundary among those of a whole `transaction` turns one write into two prewrites and two
 * commits, and has each key written twice. One among those of a `part`, which has two phases already, adds a prewrite and a commit.
 */
export type CommitExtent = 'transaction' | 'part';

/** Takes note of the requests that a region's leader serves. */
export interface RequestMeter {
  /** Takes note of records that were read without a snapshot of the region, which counts its own. */
  notePassed?(bytes: number, records: number): void;
  /**
   * `spanOf` is called only for the few requests that are sampled, with one of the keys, drawn evenly.
   * It returns `undefined` if the keys say nothing of where the load lies. Of a read it gets the drawn key alone, since a read
   * of several regions holds up nobody.
   */
  noteRequest<Key>(
    kind: RequestKind,
    keys: readonly Key[],
    spanOf: (keys: readonly Key[], drawn: Key) => KeySpan | undefined,
  ): void;
  /** Takes note of keys that are committed together. They may reach beyond the region. Adds nothing to the replica's cost. */
  noteCommit?(extent: CommitExtent, keyCount: number, spanOf: () => KeySpan): void;
}

/** Samples are cut to this length, so that long keys do not blow up a heartbeat. */
export const sampledKeyBytes = 256;

/** The cost of one replica since the store's last heartbeat, with a sample of its requests in which each counts by its cost. */
export class ReplicaCost implements RequestMeter {
  #cost = 0;
  readonly #requests: KeySampler;
  readonly #partings: KeySampler;
  #version = 0;
  #wasLeader = false;

  /** `scale` is the factor by which costs are reported: the higher it is, the more requests are sampled. */
  constructor(scale = 1) {
    this.#requests = new KeySampler(scale);
    this.#partings = new KeySampler(scale);
  }

  noteRequest<Key>(
    kind: RequestKind,
    keys: readonly Key[],
    spanOf: (keys: readonly Key[], drawn: Key) => KeySpan | undefined,
  ): void {
    const keyPrice = kind === 'read' ? prices.keyRead : kind === 'write' ? prices.keyWritten : prices.scan;
    const cost = prices.request + keys.length * keyPrice;
    this.#cost += cost;
    if (!this.#requests.count(cost)) return;
    const drawn = this.#requests.draw(keys);
    this.#requests.take(drawn === undefined ? undefined : spanOf(kind === 'write' ? keys : [drawn], drawn));
  }

  noteCommit(extent: CommitExtent, keyCount: number, spanOf: () => KeySpan): void {
    if (keyCount < 2) return;
    const write = prices.request + prices.append;
    const added = extent === 'part' ? 2 * write : 3 * write + keyCount * prices.keyWritten;
    if (this.#partings.count(added)) this.#partings.take(spanOf());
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
    return this.#requests.samples;
  }

  /** A sample of the commits, in which each counts by what a region boundary among its keys adds. */
  get partings(): readonly schedulerpb.KeySample[] {
    return this.#partings.samples;
  }

  /** Begins the next interval. Returns whether the replica had the same range and role when the last one began. */
  restart(version: number, isLeader: boolean): boolean {
    const isSteady = version === this.#version && isLeader === this.#wasLeader;
    this.#version = version;
    this.#wasLeader = isLeader;
    this.#cost = 0;
    this.#requests.restart();
    this.#partings.restart();
    return isSteady;
  }
}
