import type { metapb } from '@flotilla/protocol';

/** What a client has measured of a store. */
interface Distance {
  /** The time of a round trip without any queue. It follows a faster answer at once, and slower ones gradually. */
  leastMs: number;
  /** The time that answers take lately. */
  usualMs: number;
  samples: number;
  /** Whether the store's last answer was late, missing or a refusal. */
  isDoubted: boolean;
  isBeingProbed: boolean;
  probedAtMs: number;
  /** The reads that have gone elsewhere since the last probe. */
  passedOver: number;
}

/** The first answers include the making of a connection, and code that is not compiled yet. */
const firstSamples = 16;
/** After those, a store that gets no reads is measured once for so many reads. */
const readsPerProbe = 64;
const doubtedProbeMs = 250;
/** A store counts as near while its distance is within this of what the best store's answers take. */
const nearFactor = 1.25;
const nearSlackMs = 0.5;
/** How long an answer is waited for before the next replica is asked too. */
const leastPatienceMs = 100;
const unmeasuredPatienceMs = 300;

/**
 * Orders the replicas of a region by the measured time of their answers. Replicas that are about equally near take turns. A farther one
 * joins them once the nearer ones are so busy that they take as long.
 */
export class StoreDistances {
  readonly #stores = new Map<number, Distance>();

  /** The replicas in the order in which they are asked. Reads with the same `turn` get the same order. */
  order(
    peers: readonly metapb.Peer[],
    leader: metapb.Peer | undefined,
    turn: number,
    prefersLeader: boolean,
  ): metapb.Peer[] {
    const measured = peers.filter(({ storeId }) => this.#isMeasured(storeId));
    const bestMs = Math.min(...measured.map(({ storeId }) => this.#of(storeId).usualMs));
    const near = measured.filter(({ storeId }) => this.#of(storeId).leastMs <= bestMs * nearFactor + nearSlackMs);
    const first = prefersLeader || near.length === 0 ? leader : near[turn % near.length];
    const rankOf = ({ storeId }: metapb.Peer): number => {
      const { isDoubted, leastMs } = this.#of(storeId);
      if (isDoubted) return Number.MAX_VALUE;
      return storeId === first?.storeId ? -1 : leastMs;
    };
    return peers.toSorted((one, other) => rankOf(one) - rankOf(other));
  }

  patienceMs(storeId: number): number {
    const { samples, usualMs } = this.#of(storeId);
    // An answer that waits for a watermark takes up to four round trips.
    return samples === 0 ? unmeasuredPatienceMs : Math.max(leastPatienceMs, Math.ceil(5 * usualMs));
  }

  /** Notes a good answer. `tookMs` is left out for one that has waited, or has had much to read. */
  noteAnswer(storeId: number, tookMs?: number): void {
    const store = this.#of(storeId);
    store.isDoubted = false;
    if (tookMs === undefined) return;
    store.samples += 1;
    store.passedOver = 0;
    const isEarly = store.samples <= firstSamples;
    store.leastMs = Math.min(tookMs, isEarly ? store.leastMs : store.leastMs + (tookMs - store.leastMs) / 32);
    // A single pause of either process counts little.
    const countedMs = Math.min(tookMs, 4 * store.usualMs + 1);
    store.usualMs = isEarly ? store.leastMs : Math.max(store.leastMs, store.usualMs + (countedMs - store.usualMs) / 8);
  }

  /** Puts a store last until it answers well again. */
  doubt(storeId: number): void {
    this.#of(storeId).isDoubted = true;
  }

  /** Whether to measure a store after a read. If so, `endProbe` has to follow. */
  beginProbe(storeId: number, nowMs: number): boolean {
    const store = this.#of(storeId);
    store.passedOver += 1;
    const isDue = store.isDoubted
      ? nowMs - store.probedAtMs >= doubtedProbeMs
      : store.samples < firstSamples || store.passedOver >= readsPerProbe;
    if (store.isBeingProbed || !isDue) return false;
    store.isBeingProbed = true;
    store.probedAtMs = nowMs;
    return true;
  }

  endProbe(storeId: number): void {
    this.#of(storeId).isBeingProbed = false;
  }

  #isMeasured(storeId: number): boolean {
    const { isDoubted, samples } = this.#of(storeId);
    return samples > 0 && !isDoubted;
  }

  #of(storeId: number): Distance {
    return this.#stores.getOrInsertComputed(storeId, () => ({
      leastMs: Number.MAX_SAFE_INTEGER,
      usualMs: Number.MAX_SAFE_INTEGER,
      samples: 0,
      isDoubted: false,
      isBeingProbed: false,
      probedAtMs: Number.NEGATIVE_INFINITY,
      passedOver: 0,
    }));
  }
}
