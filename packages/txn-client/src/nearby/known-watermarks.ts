import { laterOf, type Moment, mostMsBetween, renewalPeriodMs } from '@flotilla/txn-format';

/** A watermark that was at most `ageMs` old at a moment of this process. */
interface Heard {
  readonly version: bigint;
  readonly at: Moment;
  readonly ageMs: number;
}

const mostKept = 256;
/** A replica in use gets a watermark within this many periods of renewal, unless it cannot reach a majority. */
const mostPeriodsApart = 1.5;
/** A client that was answered within this time has kept its replicas renewing. */
const readerPauseMs = 5_000;

/**
 * The watermarks that replicas have told a client of. A watermark is a timestamp of the whole cluster, so each names a snapshot of all regions.
 *
 * The client proposes one that is more than a renewal older than the latest. Every replica in use has passed that one, so that a read need not
 * wait at its second region, nor the next read at another replica. With the latest, each replica would in turn be behind the one before.
 *
 * That also holds when the renewals stall, as in an election, and the replicas' last watermarks differ. The client then keeps to its
 * proposal for as long as `maxStaleMs` allows. Once it had read at the latest, no other region could answer it any more.
 */
export class KnownWatermarks {
  /** The latest that was heard of. The scheduler has given it out. */
  latest = 0n;
  /** Invariant: the versions rise, and the ages fall. */
  readonly #heard: Heard[] = [];
  #answeredAt: Moment | undefined;
  /** Whether even the latest watermark was overdue at `#answeredAt`. */
  #isStalled = false;

  /** Notes the answer to a request that was sent at `sentAt`. */
  note(version: bigint, sentAt: Moment, ageMs: number, maxStaleMs: number): void {
    this.latest = laterOf(this.latest, version);
    const last = this.#heard.at(-1);
    const lastAgeMs = last === undefined ? Number.POSITIVE_INFINITY : ageOf(last, sentAt);
    const periodMs = renewalPeriodMs(maxStaleMs);
    this.#isStalled = this.#isReading(sentAt) && Math.min(lastAgeMs, ageMs) > mostPeriodsApart * periodMs;
    this.#answeredAt = sentAt;
    if (version <= (last?.version ?? 0n) || lastAgeMs - ageMs < periodMs / 4) return;
    if (this.#heard.push({ version, at: sentAt, ageMs }) > mostKept) this.#heard.shift();
  }

  /** A timestamp that is at most `preferredAgeMs` old, or `maxStaleMs` while the renewals stall; 0 if none is known. */
  propose(now: Moment, maxStaleMs: number, preferredAgeMs: number): bigint {
    const periodMs = renewalPeriodMs(maxStaleMs);
    const last = this.#heard.at(-1);
    if (last === undefined) return 0n;
    const settledMs = ageOf(last, now) + mostPeriodsApart * periodMs;
    const maxAgeMs = this.#isStalled && this.#isReading(now) ? maxStaleMs : preferredAgeMs;
    let proposed = 0n;
    for (let position = this.#heard.length - 1; position >= 0; position -= 1) {
      const heard = this.#heard[position] as Heard;
      const ageMs = ageOf(heard, now);
      if (ageMs > maxAgeMs) break;
      proposed = heard.version;
      if (ageMs >= settledMs) break;
    }
    return proposed;
  }

  #isReading(now: Moment): boolean {
    return this.#answeredAt !== undefined && mostMsBetween(this.#answeredAt, now) <= readerPauseMs;
  }
}

function ageOf({ ageMs, at }: Heard, now: Moment): number {
  return ageMs + mostMsBetween(at, now);
}
