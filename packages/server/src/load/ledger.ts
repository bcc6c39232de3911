// A store's account of who causes its load. A call is booked once, when it ends, into the accounts of that second: those of its client, and
// of each collection that it has touched. The ledger has no timer and bounded memory, and booking a call makes no object.
import type { flotillapb } from '@flotilla/protocol';
import type { ClientInfo, Clock } from '@flotilla/runtime';
import { mostLoadSeconds, slowCallMs } from '@flotilla/transaction';
import { Booking } from './booking.ts';
import type { CallKind } from './call-kinds.ts';
import { Gaps } from './gaps.ts';
import { KeySketch, keptKey } from './key-sketch.ts';
import { sumOfSeconds } from './load-report.ts';
import { LoadTotals, type SpaceTotal } from './load-totals.ts';
import { Second } from './second.ts';
import { UserTraffic } from './user-traffic.ts';

const secondMs = 1_000;
const mostKeysOfSecond = 32;
const mostSlowCalls = 64;
/** So many gets of a second are all booked, which takes a five-hundredth of that second. */
export const exactGets = 8_192;
const noKey = new Uint8Array(0);

/** Stands for the answer to a call that the admission controller has refused. */
export const refusal: object = Object.freeze({});

/** The accounts of one store. */
export class Ledger {
  readonly userTraffic = new UserTraffic();
  readonly #clock: Clock;
  readonly #openedMs: number;
  /** The seconds before the current one in which a call has ended, the oldest first. */
  #past: Second[] = [];
  #second: Second;
  readonly #sketch = new KeySketch();
  readonly #booking = new Booking(this.#sketch);
  /** Those of past seconds, however long ago; the oldest first. */
  #slowCalls: flotillapb.SlowCall[] = [];
  readonly #totals = new LoadTotals();
  readonly #gaps = new Gaps();
  #gets = 0;
  #getsToSkip = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#openedMs = clock.monotonicMs();
    this.#second = new Second(this.#openedMs);
  }

  /** The clock by which calls are timed. */
  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /** For how many calls the next one of this kind is to be booked. With 0 it need not even be timed: an earlier one has stood for it. */
  draw(kind: CallKind | undefined): number {
    if (kind === undefined) return 0;
    if (!kind.isGet) return 1;
    if (this.#getsToSkip > 0) {
      this.#getsToSkip -= 1;
      return 0;
    }
    this.#gets += 1;
    if (this.#gets > exactGets) this.#getsToSkip = this.#gaps.next();
    return 1 + this.#getsToSkip;
  }

  /**
   * Books a call that has arrived at `startMs`, has waited for admission for `waitedMs`, and ends at `endMs`. `answer` is `refusal`, or
   * `undefined` after a failure. `calls` comes from `draw`.
   */
  book(
    client: ClientInfo,
    kind: CallKind,
    request: unknown,
    answer: unknown,
    startMs: number,
    waitedMs = 0,
    calls = 1,
    endMs = this.nowMs(),
  ): void {
    const second = this.#secondAt(endMs);
    const timeMs = endMs - startMs;
    const isRefused = answer === refusal;
    const isSlow = timeMs >= slowCallMs && !isRefused && second.isAmongSlowest(timeMs);
    if (kind.work !== 'wait') {
      const work = typeof kind.work === 'string' ? kind.work : kind.work(request as never);
      this.#booking.begin(second, second.accountOf(client), kind.area, isRefused ? 'refused' : work, timeMs, calls);
      kind.tell(this.#booking, request as never, (isRefused ? undefined : answer) as never);
      this.#booking.end();
      if (!isRefused && answer !== undefined)
        this.userTraffic.note(client, kind, work === 'write', request, answer, calls);
    }
    if (!isSlow) return;
    const first = firstKeyOf(kind, request);
    const key = keptKey(second.spaces.of(kind.area, first), first);
    second.addSlowCall({ atMs: Math.round(this.#clock.wallMs()), timeMs, waitedMs, call: kind.name, key, client });
  }

  /** Books calls that a client has refused itself. It does not tell their collections. */
  bookRefusedByClient(client: ClientInfo, calls: number): void {
    this.#secondAt(this.nowMs()).accountOf(client).tally.refused += calls;
  }

  /** The load of so many whole seconds and of the current one. */
  report(seconds: number): flotillapb.StoreLoadResponse {
    const nowMs = this.nowMs();
    const current = this.#secondAt(nowMs);
    const fromMs = Math.max(this.#openedMs, current.startMs - Math.min(seconds, mostLoadSeconds) * secondMs);
    current.keys = this.#sketch.busiest(mostKeysOfSecond);
    return {
      spanMs: nowMs - fromMs,
      ...sumOfSeconds([...this.#past.filter(({ startMs }) => startMs > fromMs - secondMs / 2), current]),
      slowCalls: [...this.#slowCalls, ...current.slowCalls],
    };
  }

  /** The sums since the start, for metrics. */
  totals(): readonly SpaceTotal[] {
    return this.#totals.with(this.#secondAt(this.nowMs()).spaces.all);
  }

  #secondAt(nowMs: number): Second {
    if (nowMs >= this.#second.startMs + secondMs) this.#beginSecond(nowMs);
    return this.#second;
  }

  #beginSecond(nowMs: number): void {
    const over = this.#second;
    const passed = Math.floor((nowMs - over.startMs) / secondMs);
    this.#second = new Second(over.startMs + passed * secondMs);
    over.keys = this.#sketch.busiest(mostKeysOfSecond);
    this.#sketch.clear();
    this.#gets = 0;
    this.#getsToSkip = 0;
    this.#totals.add(over.spaces.all, passed);
    this.#slowCalls = [...this.#slowCalls, ...over.slowCalls].slice(-mostSlowCalls);
    this.#past = [...this.#past, over].filter(({ startMs }) => startMs > nowMs - (mostLoadSeconds + 1) * secondMs);
  }
}

function firstKeyOf({ tell }: CallKind, request: unknown): Uint8Array {
  let first: Uint8Array | undefined;
  const note = (key: Uint8Array): void => {
    first ??= key;
  };
  tell({ key: note, place: note, query: note, nextCall() {} }, request as never, undefined as never);
  return first ?? noKey;
}
