// The rule for contention: a transaction that has lost a run waits in line for what that run has used, the oldest transaction first, and has
// those keys and ranges to itself in its next run.
//
// A reservation stands in its client's wait queue, and then in the wait queue of each region's leader, in the order of the keys. Leaders
// never hear of more than one of a client's reservations for a key, however many wait.
//
// No wait is part of a circle for long. A reservation waits only while its transaction holds no lock, and all reservations take the regions
// in the same order. A reservation that holds some keys has little patience with locks and with other reservations: then it gives
// everything back, and begins again with the same age and twice the patience, up to `maxPatienceMs`. So the oldest reservation is held in
// the end, unless one lock after another stays for longer than that.
//
// A reservation is bounded. A writer that has waited for most of its time overrules it: see `reservation-wait.ts`. So does a transaction in
// line, but only a reservation that has lasted longer than its own run will. Otherwise the transactions of an overloaded key would end each
// other's runs.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { Deadline, type TimerHandle } from '@flotilla/runtime';
import { describedKey, type ReservationPlace } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { byTransaction } from '../client/lock-resolver.ts';
import { type TransactionError, toTransactionError } from '../input/transaction-error.ts';
import {
  firstPartOf,
  type ReservationItem,
  type ReservationPart,
  type UsedKeys,
  WantedKeys,
} from '../table/reserved-keys.ts';
import type { CallTime } from '../time/call-time.ts';
import { abortedByOperator, lostTo, overruled, reportAdvice } from './contention-errors.ts';
import { lockTimeout, yieldTo } from './lock-wait.ts';
import { msPerCall, reserveMs } from './reservation-wait.ts';

/**
 * How a wait for a reservation has ended.
 *
 * - `held`: the keys are the transaction's.
 * - `local`: they are only kept from the client's own transactions, since the leaders take no reservation.
 * - `late`: the time to wait is over.
 */
export type ReservationOutcome = 'held' | 'local' | 'late';

/** A reservation's first patience, and the shortest time for which a run has its keys to itself. */
const shortMs = 250;
/** The holder of a lock may itself wait for the reservation's other keys, and has to get them before its call's time is over. */
const maxPatienceMs = 4_000;
/** A leader ends a reservation a second after its last request. */
const renewEveryMs = 400;
/** A run is expected to take up to this many times as long as the longest lost one. */
const runFactor = 1.5;
/** The guess for a transaction that waits at its first lock, and so has not run yet. */
const unknownRunMs = 75;
/** A program is warned of a reservation that keeps others waiting for longer than this. */
const warnAfterMs = 1_000;
/** A further region tells of its locks this soon, so that the regions before it can let the holders finish. */
const firstLockWaitMs = 10;

/** The monotonic time at which each reservation got its keys in its client's wait queue. */
const heldSince = new WeakMap<ReservationPlace, number>();
/** The wait queues of the clients that have been warned. */
const warned = new WeakSet<object>();

const { kvClaimKeys } = flotillapb.Transactions;

/** A reservation's entry in the wait queues, until its release. The next entry gets a new ticket. */
interface Ticket {
  /** Names the ticket to the leaders, so that a late release ends no later one. */
  readonly id: number;
  readonly place: ReservationPlace;
  /** What the leaders have been asked for and have not ended, by the number of the part. */
  readonly parts: Map<number, ReservationPart>;
  renewal?: TimerHandle;
  /** When the run began, and the timer that ends the ticket if the run takes too long. */
  run?: { readonly startMs: number; end: TimerHandle; readonly time: CallTime };
  /** Since when others have waited for the run in the client's wait queue. */
  followedSinceMs?: number;
}

/** The reservation of one transaction, through all its runs. */
export class Reservation {
  readonly #age: bigint;
  readonly #deps: ClientDependencies;
  readonly #wanted = new WantedKeys();
  #ticket: Ticket | undefined;
  #patienceMs = shortMs;
  /** The time of the longest lost run. */
  #runMs = 0;
  /** The key at which the latest run was lost. */
  #lostAt: Uint8Array | undefined;
  #hasGrown = false;
  /**
   * Whether the program's closure is slow. A quick run that is overruled has only met a very impatient writer, or a stall, and is followed
   * by another. So is one that a crowded database has made slow.
   */
  #isSlow = false;
  /** The time that the reservations before this one in the client's wait queue are expected to take. */
  #aheadMs = 0;
  /** The leaders' answers to the latest release. */
  #released: Promise<unknown> | undefined;
  #failure: TransactionError | undefined;
  readonly #isOfProgram: boolean;

  /** `age` is the start timestamp of the transaction's first run. Only a closure of the program gets advice, and fails when it is overruled. */
  constructor(age: bigint, deps: ClientDependencies, isOfProgram = false) {
    this.#age = age;
    this.#deps = deps;
    this.#isOfProgram = isOfProgram;
  }

  /** The error with which the transaction has to end, once the client has heard that a writer has overruled a slow run, or of an operator's abort. */
  get failure(): TransactionError | undefined {
    return this.#failure;
  }

  /** Whether the latest lost run has used keys that were not reserved yet. */
  get hasGrown(): boolean {
    return this.#hasGrown;
  }

  /** Whether the transaction has gone past a long reservation in its client's wait queue, so that only the leaders decide. */
  get hasOvertaken(): boolean {
    return this.#ticket?.place.isHeld === false;
  }

  /** By this id the wait queues know the transaction's own requests; `undefined` while the reservation stands in none. */
  get id(): number | undefined {
    return this.#ticket?.id;
  }

  /**
   * Whether the transaction's locks take the reservation's place. What is only read has no lock, and stays reserved until the commit. So
   * does all of a slow run, which learns from its release whom it has kept waiting.
   */
  get endsWithLocks(): boolean {
    return !this.#wanted.hasReads && !this.#isSlow;
  }

  /**
   * Adds what a lost run has used. The next run has the keys for twice as long as this one took, and no longer: a closure may hang, or wait
   * for a write of its own program that waits for the reservation.
   */
  add(used: UsedKeys, runMs = 0, lostAt?: Uint8Array): this {
    this.#lostAt = lostAt;
    const { size } = this.#wanted;
    this.#wanted.add(used);
    this.#hasGrown = this.#wanted.size > size;
    this.#runMs = Math.max(this.#runMs, runMs);
    this.#isSlow ||= this.#isOfProgram && runMs > shortMs && !this.#deps.requests.admission.isSlowed;
    return this;
  }

  /**
   * Waits in line. Whatever the outcome, the caller has to `release` the reservation.
   *
   * @throws {TransactionError} with code `lockTimeout` if a lock is in the way until the time to wait is over; `aborted`; or what a request failed of.
   */
  async take(time: CallTime): Promise<ReservationOutcome> {
    const { resolver, runtime } = this.#deps;
    const waiter = { start: this.#age, primary: undefined };
    while (true) {
      const ticket = this.#join();
      if (!(await this.#awaitTurn(ticket.place, time))) return 'late';
      // The leader would only tell of the same lock, and each of thousands of reservations would spend its patience on that.
      const known = this.#wanted.firstWritten((key) => resolver.waits.lockOf(key));
      // A known lock's wait is joined in this turn. Later it may have ended, and a new one would keep the lock known to other reservations for ever.
      const outcome = known === undefined ? await this.#askLeaders(ticket, time) : [known];
      if (this.#failure?.code === 'aborted') throw this.#failure;
      if (typeof outcome === 'string') {
        ticket.run = { startMs: runtime.clock.monotonicMs(), end: this.#limitRun(time), time };
        return outcome;
      }
      this.release();
      // The first of these waits begins in this turn, so that the next reservation in the client's wait queue knows of the lock.
      for (const locks of byTransaction(outcome)) await yieldTo(locks, waiter, this.#deps, time);
      if (known === undefined) this.#patienceMs = Math.min(2 * this.#patienceMs, maxPatienceMs);
    }
  }

  /** Begins the run's time anew, since it has locked further keys. A run that was lost at a lock tells little of how long all of them take. */
  prolong(): void {
    const run = this.#ticket?.run;
    run?.end.cancel();
    if (run !== undefined) run.end = this.#limitRun(run.time);
  }

  /** Notes that a leader has ended the reservation in its region, because the transaction has locked keys there. */
  noteEnded(regionId: number): void {
    const parts = this.#ticket?.parts;
    for (const part of parts?.values() ?? []) if (part.regionId === regionId) parts?.delete(part.number);
  }

  /** Leaves all wait queues. Nobody waits for the leaders' answers, since a reservation ends by itself. */
  release(): void {
    const ticket = this.#ticket;
    if (ticket === undefined) return;
    this.#ticket = undefined;
    ticket.renewal?.cancel();
    ticket.run?.end.cancel();
    this.#released = Promise.all(
      [...ticket.parts.values()].map((part) => this.#tell(ticket, part, { releases: true })),
    );
    this.#deps.resolver.reservations.leave(ticket.place);
  }

  /** After a release, waits until the leaders have had their chance to set `failure`. */
  async settle(): Promise<void> {
    if (this.#isSlow) await this.#released;
  }

  /** Releases the reservation after the last run, and waits until the leaders have told whether an operator has aborted that. */
  async end(): Promise<void> {
    this.release();
    await this.#released;
  }

  #limitRun(time: CallTime): TimerHandle {
    const holdMs = Math.max(shortMs, 2 * this.#runMs);
    // After a given time the run cannot commit, and its closure may be waiting for a write that waits for this reservation.
    return this.#deps.runtime.timers.after(time.isGiven ? Math.min(holdMs, time.remainingMs) : holdMs, () =>
      this.release(),
    );
  }

  /** The age from which on other reservations are overruled, if the transaction may wait no longer; and the time after which to look again. */
  #urgency(time: CallTime): { readonly overrulesAfterMs: number | undefined; readonly lookInMs: number } {
    const runMs = runFactor * this.#runMs;
    const keptMs = reserveMs(time, this.#aheadMs);
    // Only a given time has to include the run.
    const dueInMs = time.remainingMs - keptMs - (time.isGiven ? runMs : 0);
    if (dueInMs > 0) return { overrulesAfterMs: undefined, lookInMs: Math.ceil(dueInMs) };
    // The less time is left, the younger the reservations that have to end.
    const overrulesAfterMs = Math.ceil(
      Math.max(Math.min(keptMs, Math.max(reserveMs(time), time.remainingMs)) / 2, runMs),
    );
    return { overrulesAfterMs, lookInMs: Math.ceil(reserveMs(time) / 4) };
  }

  #join(): Ticket {
    this.release();
    const id = this.#deps.runtime.random.integer(1, 2 ** 48);
    const [queue, names] = [this.#deps.resolver.reservations, this.#wanted.names()];
    const turnMs = this.#runMs === 0 ? unknownRunMs : runFactor * this.#runMs;
    this.#aheadMs = msPerCall * queue.size + turnMs * queue.mostWritersOf(names.written);
    const place = queue.join(this.#age, id, names);
    this.#ticket = { id, place, parts: new Map() };
    return this.#ticket;
  }

  async #awaitTurn(place: ReservationPlace, time: CallTime): Promise<boolean> {
    const { resolver, runtime } = this.#deps;
    const heldMs = (other: ReservationPlace): number =>
      runtime.clock.monotonicMs() - (heldSince.get(other) ?? Number.POSITIVE_INFINITY);
    while (!place.isHeld) {
      const { lookInMs, overrulesAfterMs } = this.#urgency(time);
      if (
        overrulesAfterMs &&
        resolver.reservations.holdersAheadOf(place).some((other) => heldMs(other) >= overrulesAfterMs)
      )
        return true;
      const { options, waitLeftMs } = time;
      const deadline = new Deadline(runtime, { signal: options.signal, timeoutMs: Math.min(waitLeftMs, lookInMs) });
      await new Promise<void>((resolve) => {
        const stopListening = deadline.onEnd(() => resolve());
        void place.turn.finally(stopListening).then(resolve);
      });
      time.throwIfCancelled();
      if (time.isTooLateToAsk || (!place.isHeld && waitLeftMs <= lookInMs)) return false;
    }
    heldSince.set(place, runtime.clock.monotonicMs());
    return true;
  }

  /** Resolves with the locks in the way, which may be none, if the reservation has run out of patience. */
  async #askLeaders(ticket: Ticket, time: CallTime): Promise<ReservationOutcome | readonly kvrpcpb.LockInfo[]> {
    const { maxWaitMs, runtime } = this.#deps;
    const { clock, timers } = runtime;
    let patientUntilMs = Number.POSITIVE_INFINITY;
    const patienceLeftMs = (): number => Math.max(0, patientUntilMs - clock.monotonicMs());
    let open = this.#wanted.items();
    let number = 0;
    let isNewPart = false;
    while (open.length > 0) {
      // The store may wait for the turn and then for locks, and its answer has to come in time.
      const { lookInMs, overrulesAfterMs } = this.#urgency(time);
      const waitMs = Math.floor(Math.min(maxWaitMs, time.waitLeftMs / 2, patienceLeftMs(), lookInMs));
      const mostLockWaitMs = isNewPart ? firstLockWaitMs : this.#patienceMs;
      // Without any wait, this loop would ask a store in the same process again and again.
      const lockWaitMs = Math.max(1, Math.floor(Math.min(waitMs / 2, mostLockWaitMs)));
      const question = { open, number, waitMs, lockWaitMs, overrulesAfterMs };
      const answer = await this.#ask(ticket, question, time).catch(toTransactionError);
      if (Error.isError(answer)) {
        if (answer.code !== 'rejected' && answer.code !== 'invalidArgument') throw time.explain(answer);
        return 'local';
      }
      const { errors, isAborted, isHeld, isOverruled } = answer.response;
      if (isAborted) this.#failure = abortedByOperator();
      if (isAborted || isOverruled) return [];
      const locks = errors.flatMap(({ locked }) => locked ?? []);
      if (isHeld && ticket.renewal === undefined) {
        patientUntilMs = clock.monotonicMs() + this.#patienceMs - (locks.length > 0 ? lockWaitMs : 0);
        ticket.renewal = timers.every(renewEveryMs, () => this.#renew(ticket, number));
      }
      isNewPart = isHeld && locks.length === 0;
      if (isNewPart) {
        open = answer.rest;
        number += 1;
        continue;
      }
      for (const [{ lockVersion }] of byTransaction(locks)) this.#renew(ticket, number, lockVersion);
      const [lock] = locks;
      const { key } = open[0] as ReservationItem;
      time.heldUpBy(() => (lock === undefined ? lostTo(key) : lockTimeout(lock, this.#deps, time)));
      const isLate = time.waitLeftMs < 2 || time.isTooLateToAsk;
      if (isLate && locks.length === 0) return 'late';
      if (isLate || patienceLeftMs() < 2) return locks;
    }
    return 'held';
  }

  /** Asks the region of the first open item for those that it holds. */
  async #ask(
    ticket: Ticket,
    { number, open, ...waits }: Question,
    time: CallTime,
  ): Promise<{ readonly response: kvrpcpb.ClaimKeysResponse; readonly rest: readonly ReservationItem[] }> {
    const { clusterKey } = open[0] as ReservationItem;
    let rest = open;
    const { response } = await this.#deps.requests.byClusterKey(
      'claim',
      clusterKey,
      kvClaimKeys,
      (context, region) => {
        const first = firstPartOf(open, region, number);
        rest = first.rest;
        ticket.parts.set(number, first.part);
        return this.#request(ticket, first.part, { context, ...waits });
      },
      time.options,
    );
    return { response, rest };
  }

  /** Renews the parts that come before the one which is being asked for. */
  #renew(ticket: Ticket, asked: number, passedLock?: bigint): void {
    for (const part of ticket.parts.values())
      if (part.number < asked) void this.#tell(ticket, part, { renews: true, passedLock });
  }

  /** Renews or releases a part, and never rejects. If a split has given the part's first key to another store, the reservation ends by itself. */
  #tell(ticket: Ticket, { items, number }: ReservationPart, fields: Partial<kvrpcpb.ClaimKeysRequest>): Promise<void> {
    const { config, inBackground, requests, resolver, runtime } = this.#deps;
    if (ticket.run && resolver.reservations.hasFollowers(ticket.place))
      ticket.followedSinceMs ??= runtime.clock.monotonicMs();
    const asking = requests.byClusterKey(
      'claim',
      (items[0] as ReservationItem).clusterKey,
      kvClaimKeys,
      (context) => this.#request(ticket, { number, items: items.slice(0, 1) }, { context, ...fields }),
      { timeoutMs: Math.min(config.requestTimeoutMs, 2 * renewEveryMs) },
    );
    inBackground(() => asking);
    return asking.then(
      ({ response }) => this.#hear(ticket, response),
      () => {},
    );
  }

  #hear(ticket: Ticket, { inTheWayMs = 0, isAborted, isOverruled }: kvrpcpb.ClaimKeysResponse): void {
    if (ticket.run === undefined) return;
    if (isAborted) this.#failure ??= abortedByOperator();
    if (isOverruled && this.#ticket === ticket) this.release();
    if (!this.#isSlow) return;
    if (isOverruled) this.#failure ??= overruled();
    const { resolver, runtime } = this.#deps;
    const nowMs = runtime.clock.monotonicMs();
    const waitedMs = Math.max(
      Math.min(inTheWayMs, nowMs - ticket.run.startMs),
      nowMs - (ticket.followedSinceMs ?? nowMs),
    );
    if (waitedMs <= warnAfterMs || warned.has(resolver.reservations)) return;
    warned.add(resolver.reservations);
    const place = this.#lostAt === undefined ? '' : ` at ${describedKey(this.#lostAt)}`;
    const text = `A transaction runs again after a conflict${place}, and its claim has kept other writers waiting for over a second.`;
    process.emitWarning(`${text} ${reportAdvice}`, { type: 'FlotillaWarning', code: 'FLOTILLA_LONG_CLAIM' });
  }

  #request(
    ticket: Ticket,
    part: Omit<ReservationPart, 'regionId'>,
    fields: Partial<kvrpcpb.ClaimKeysRequest>,
  ): kvrpcpb.ClaimKeysRequest {
    const keysOf = (use: ReservationItem['use']) => part.items.filter((item) => item.use === use);
    const ranMs = ticket.run === undefined ? 0 : this.#deps.runtime.clock.monotonicMs() - ticket.run.startMs;
    return kvrpcpb.ClaimKeysRequest.create({
      ...fields,
      claimId: ticket.id,
      part: part.number,
      age: this.#age,
      busyMs: Math.max(0, Math.ceil(runFactor * this.#runMs - ranMs)),
      omitsForbidden: true,
      writtenKeys: keysOf('written').map(({ key }) => key),
      readKeys: keysOf('read').map(({ key }) => key),
      ranges: keysOf('range').map(({ end, key }) => ({ startKey: key, endKey: end ?? new Uint8Array(0) })),
    });
  }
}

interface Question {
  readonly open: readonly ReservationItem[];
  readonly number: number;
  readonly waitMs: number;
  readonly lockWaitMs: number;
  readonly overrulesAfterMs: number | undefined;
}
