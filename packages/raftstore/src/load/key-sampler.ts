import type { schedulerpb } from '@flotilla/protocol';

/** The first and the last key of the cluster that a request uses together. Regions may begin at both. */
export type KeySpan = readonly [first: Uint8Array, last: Uint8Array];

/** At this many samples, neighbours are paired and one of each pair stays. */
const mostSamples = 64;
/** The mean cost between two samples at the start of an interval. It doubles whenever the samples are thinned. */
const firstStride = 1000;
const noKey = new Uint8Array(0);
const noSamples: readonly schedulerpb.KeySample[] = [];

/** A bounded sample of the keys of some requests, in which each request counts by a cost. */
export class KeySampler {
  #samples: schedulerpb.KeySample[] | undefined;
  readonly #firstStride: number;
  #stride: number;
  /** The cost of the requests since the last sample, and the cost at which the next one is due. */
  #unsampled = 0;
  #dueAt: number;
  /** The state of a generator of its own, so that sampling draws nothing from the random numbers of the store. */
  #seed = 1;

  /** The higher `scale` is, the more requests are sampled. */
  constructor(scale: number) {
    this.#firstStride = firstStride / scale;
    this.#stride = this.#firstStride;
    this.#dueAt = this.#firstStride;
  }

  /** In the order of time. */
  get samples(): readonly schedulerpb.KeySample[] {
    return this.#samples ?? noSamples;
  }

  /** Counts a request. Returns whether the request is to be sampled; the caller then calls `take`. */
  count(cost: number): boolean {
    this.#unsampled += cost;
    return this.#unsampled >= this.#dueAt;
  }

  /** One of a request's keys, drawn evenly. */
  draw<Key>(keys: readonly Key[]): Key | undefined {
    return keys[Math.floor(this.#fraction() * keys.length)];
  }

  /** Lets a span stand for the requests since the last sample. Without a span they are left out. */
  take(span: KeySpan | undefined): void {
    if (span !== undefined) this.#keep(span, this.#unsampled);
    this.#unsampled = 0;
    // Even gaps would always meet the same request of a load that repeats itself.
    this.#dueAt = 2 * this.#stride * this.#fraction();
  }

  /** Begins the next interval. */
  restart(): void {
    this.#samples = undefined;
    this.#stride = this.#firstStride;
    this.#unsampled = 0;
    this.#dueAt = this.#firstStride;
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
