import { laterOf, type Moment, mostMsBetween, renewalPeriodMs } from '@flotilla/txn-format';

/** A watermark that was at most `ageMs` old at a moment of this process. */
interface Heard {
  readonly version: bigint;
  readonly at: Moment;
  readonly ageMs: number;
}

const mostKept = 256;

/**
 * The watermarks that replicas have told a client of. A watermark is a timestamp of the whole cluster, so each names a snapshot of all regions.
 *
 * The client proposes one that is two renewals old. Every replica in use has passed that one, so that a read need not wait at its second region,
 * nor the next read at another replica. With the latest, each replica would in turn be behind the one before.
 */
export class KnownWatermarks {
  /** The latest that was heard of. The scheduler has given it out. */
  latest = 0n;
  /** Invariant: the versions rise, and the ages fall. */
  readonly #heard: Heard[] = [];

  /** Notes the answer to a request that was sent at `sentAt`. */
  note(version: bigint, sentAt: Moment, ageMs: number, maxStaleMs: number): void {
    this.latest = laterOf(this.latest, version);
    const last = this.#heard.at(-1);
    if (last !== undefined) {
      const gainMs = last.ageMs + mostMsBetween(last.at, sentAt) - ageMs;
      if (version <= last.version || gainMs < renewalPeriodMs(maxStaleMs) / 4) return;
    }
    if (this.#heard.push({ version, at: sentAt, ageMs }) > mostKept) this.#heard.shift();
  }

  /** A timestamp that is at most `maxAgeMs` old; 0 if none is known. */
  propose(now: Moment, maxStaleMs: number, maxAgeMs: number): bigint {
    const settledMs = 2 * renewalPeriodMs(maxStaleMs);
    let proposed = 0n;
    for (let position = this.#heard.length - 1; position >= 0; position -= 1) {
      const heard = this.#heard[position] as Heard;
      const ageMs = heard.ageMs + mostMsBetween(heard.at, now);
      if (ageMs > maxAgeMs) break;
      proposed = heard.version;
      if (ageMs >= settledMs) break;
    }
    return proposed;
  }
}
