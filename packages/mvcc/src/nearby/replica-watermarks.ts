// The watermarks of one replica. The replica asks its leader for each, and counts the watermark's age from the moment at which it asked:
// the leader takes its timestamp after that. So no clock is compared with another machine's.
//
// A replica asks only while it has readers. A region whose readers have gone has no timer and sends no message.
import type { kvrpcpb } from '@flotilla/protocol';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { type Moment, momentOf, renewalsPerRead } from '@flotilla/txn-format';
import type { RegionOutcome, ReplicaView } from '../region-storage.ts';

/** A leader's answer, as its replica keeps it. */
export interface ReplicaWatermark extends kvrpcpb.WatermarkResponse {
  /** The number of the round that brought it. */
  readonly round: number;
  readonly askedAt: Moment;
}

/** What the watermarks of a replica need of its store. */
export interface WatermarkParts {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** The replica in the version of its region that the watermarks are for. */
  readonly view: () => RegionOutcome<ReplicaView>;
  /** Asks the leader that the view names. Resolves with `undefined` for any failure. */
  readonly ask: (view: ReplicaView) => Promise<kvrpcpb.WatermarkResponse | undefined>;
}

/** A round that takes longer has failed, and so has a replica that needs longer to apply what a watermark asks for. */
export const maxRoundMs = 2_000;
/** Rounds under way at one leader. With a second, a reader need not wait for the end of a round that began too early for it. */
const mostRounds = 2;
/** The watermarks that wait for the replica to apply their entries. */
const mostPending = 8;
/** While readers wait for entries to be applied, the replica looks this often. The leader's word of the commit is already on its way. */
const applyPollMs = 2;

/** The watermarks of a replica, for one version of its region. */
export class ReplicaWatermarks {
  /** The version of the region. */
  readonly version: number;
  readonly #parts: WatermarkParts;
  /** Invariant: the replica has applied this watermark's entry of the log. */
  #usable: ReplicaWatermark | undefined;
  /** Invariant: in the order of their rounds, and all later than `#usable`. */
  readonly #pending: { readonly watermark: ReplicaWatermark; readonly cameAtMs: number }[] = [];
  /** The stores that were asked, by round. */
  readonly #running = new Map<number, number | undefined>();
  #begunRounds = 0;
  #wantedRounds = 0;
  #endedRound = 0;
  #hasFailed = false;
  #isBeginDue = false;
  #periodMs = 0;
  #renewalsLeft = 0;
  #renewal: TimerHandle | undefined;
  #news: { readonly promise: Promise<void>; readonly resolve: () => void } | undefined;
  #isClosed = false;

  constructor(version: number, parts: WatermarkParts) {
    this.version = version;
    this.#parts = parts;
  }

  /** The number of the first round that begins after this moment. */
  get nextRound(): number {
    return this.#begunRounds + 1;
  }

  /** Whether waiting for a newer watermark is not worthwhile. */
  get isStuck(): boolean {
    const cameAtMs = this.#pending[0]?.cameAtMs ?? Number.POSITIVE_INFINITY;
    return this.#isClosed || this.#hasFailed || this.#parts.runtime.clock.monotonicMs() - cameAtMs > maxRoundMs;
  }

  /** The latest watermark up to which the view has everything. */
  usableIn({ appliedIndex }: ReplicaView): ReplicaWatermark | undefined {
    // The store may have got another replica of the region in the place of this one, from a raft snapshot of an earlier index.
    if (this.#usable !== undefined && this.#usable.logIndex > appliedIndex) {
      this.#pending.unshift({ watermark: this.#usable, cameAtMs: this.#parts.runtime.clock.monotonicMs() });
      this.#usable = undefined;
    }
    while (this.#pending[0] !== undefined && this.#pending[0].watermark.logIndex <= appliedIndex) {
      this.#usable = this.#pending.shift()?.watermark;
    }
    return this.#usable;
  }

  /** Renews the watermark at least every `periodMs` for a while. */
  keepRenewing(periodMs: number): void {
    const isIdle = this.#renewal === undefined;
    if (isIdle) {
      // A failure says nothing after a rest.
      this.#hasFailed = false;
      this.want(this.nextRound);
    }
    // A reader with a longer period does not prolong a shorter one, and has its own once that has run out.
    if (!isIdle && periodMs > this.#periodMs && this.#renewalsLeft > renewalsPerRead / 2) return;
    this.#renewalsLeft = renewalsPerRead;
    if (!isIdle && periodMs === this.#periodMs) return;
    this.#periodMs = periodMs;
    this.#planRenewal();
  }

  /** Sees to it that a round begins, unless it has. The readers of one turn share it. */
  want(round: number): void {
    this.#wantedRounds = Math.max(this.#wantedRounds, round);
    if (this.#isBeginDue || this.#wantedRounds <= this.#begunRounds) return;
    this.#isBeginDue = true;
    void Promise.resolve().then(() => {
      this.#isBeginDue = false;
      this.#begin();
    });
  }

  /** Resolves when `usableIn` or `isStuck` may have changed. A round must be wanted, under way or pending. */
  news(): Promise<void> {
    if (this.#news !== undefined) return this.#news.promise;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#news = { promise, resolve };
    if (this.#pending.length > 0) this.#parts.runtime.timers.after(applyPollMs, () => this.#tell());
    return promise;
  }

  close(): void {
    this.#isClosed = true;
    this.#renewal?.cancel();
    this.#tell();
  }

  #planRenewal(): void {
    this.#renewal?.cancel();
    if (this.#isClosed) return;
    this.#renewal = this.#parts.runtime.timers.after(this.#periodMs, () => {
      this.#renewalsLeft -= 1;
      this.#renewal = undefined;
      if (this.#renewalsLeft < 0) return;
      this.want(this.nextRound);
      this.#planRenewal();
    });
    this.#renewal.keepAlive?.(false);
  }

  #begin(): void {
    if (this.#isClosed || this.#wantedRounds <= this.#begunRounds) return;
    const { ask, runtime, view } = this.#parts;
    const seen = view();
    const storeId = seen.type === 'done' ? seen.value.leader?.storeId : undefined;
    // The rounds at a leader that has gone do not hold up those at the next one.
    if ([...this.#running.values()].filter((asked) => asked === storeId).length >= mostRounds) return;
    if (seen.type === 'done') this.usableIn(seen.value);
    this.#begunRounds += 1;
    const round = this.#begunRounds;
    const askedAt = momentOf(runtime.clock);
    const timeout = runtime.timers.after(maxRoundMs, () => this.#end(round, undefined));
    timeout.keepAlive?.(false);
    this.#running.set(round, storeId);
    void Promise.resolve(seen.type === 'done' ? ask(seen.value) : undefined).then((answer) => {
      timeout.cancel();
      this.#end(round, answer && { ...answer, round, askedAt });
    });
  }

  /** A watermark that comes after its round's timeout still counts. */
  #end(round: number, watermark: ReplicaWatermark | undefined): void {
    this.#running.delete(round);
    const latest = this.#pending.at(-1)?.watermark ?? this.#usable;
    if (watermark !== undefined && round > (latest?.round ?? 0)) {
      // The oldest ones stay, so that a replica which is always behind still reaches some.
      if (this.#pending.length >= mostPending) this.#pending.pop();
      this.#pending.push({ watermark, cameAtMs: this.#parts.runtime.clock.monotonicMs() });
    }
    if (round >= this.#endedRound) {
      this.#endedRound = round;
      this.#hasFailed = watermark === undefined;
    }
    this.#tell();
    this.#begin();
  }

  #tell(): void {
    this.#news?.resolve();
    this.#news = undefined;
  }
}
