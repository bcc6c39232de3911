// The rule for contention: a transaction that has lost a run waits in line for what that run has used, the oldest transaction first, and has
// those keys and ranges to itself in its next run.
//
// A claim stands in its client's line, and then in the line of each region's leader, in the order of the keys. Leaders never hear of
// more than one of a client's claims for a key, however many wait.
//
// No wait is part of a circle for long. A claim waits only while its transaction holds no lock, and all claims take the regions in the same
// order. A claim that holds some keys has little patience with locks and with other claims: then it gives everything back, and begins again
// with the same age and twice the patience, up to `maxPatienceMs`. So the oldest claim is held in the end, unless one lock after another
// stays for longer than that.
//
// A claim is bounded. A writer that has waited for most of its time overrules it: see `claim-wait.ts`. So does a transaction in line, but only a
// claim that has lasted longer than its own run will. Otherwise the transactions of an overloaded key would end each other's runs.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { Deadline, type TimerHandle } from '@flotilla/runtime';
import { type ClaimPlace, describedKey } from '@flotilla/txn-format';
import type { CallTime } from './call-time.ts';
import { msPerCall, reserveMs } from './claim-wait.ts';
import { type ClaimItem, type ClaimPart, firstPartOf, type UsedKeys, WantedKeys } from './claimed-keys.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { abortedByOperator, lostTo, overruled, reportAdvice } from './contention-errors.ts';
import { byTransaction } from './lock-resolver.ts';
import { lockTimeout, yieldTo } from './lock-wait.ts';
import { type TransactionError, toTransactionError } from './transaction-error.ts';

/**
 * How a wait for a claim has ended.
 *
 * - `held`: the keys are the transaction's.
 * - `local`: they are only kept from the client's own transactions, since the leaders take no claim.
 * - `late`: the time to wait is over.
 */
export type ClaimOutcome = 'held' | 'local' | 'late';

/** A claim's first patience, and the shortest time for which a run has its keys to itself. */
const shortMs = 250;
/** The holder of a lock may itself wait for the claim's other keys, and has to get them before its call's time is over. */
const maxPatienceMs = 4_000;
/** A leader ends a claim a second after its last request. */
const renewEveryMs = 400;
/** A run is expected to take up to this many times as long as the longest lost one. */
const runFactor = 1.5;
/** The guess for a transaction that waits at its first lock, and so has not run yet. */
const unknownRunMs = 75;
/** A program is warned of a claim that keeps others waiting for longer than this. */
const warnAfterMs = 1_000;
/** A further region tells of its locks this soon, so that the regions before it can let the holders finish. */
const firstLockWaitMs = 10;

/** The monotonic time at which each claim got its keys in its client's line. */
const heldSince = new WeakMap<ClaimPlace, number>();
/** The lines of the clients that have been warned. */
const warned = new WeakSet<object>();

const { kvClaimKeys } = flotillapb.Transactions;

/** One stay of a claim in the lines. */
interface Stay {
  /** Names the stay to the leaders, so that a late release ends no later one. */
  readonly id: number;
  readonly place: ClaimPlace;
  /** What the leaders have been asked for and have not ended, by the number of the part. */
  readonly parts: Map<number, ClaimPart>;
  renewal?: TimerHandle;
  /** When the run began, and the timer that ends the stay if the run takes too long. */
  run?: { readonly startMs: number; end: TimerHandle; readonly time: CallTime };
  /** Since when others have waited for the run in the client's line. */
  followedSinceMs?: number;
}

/** The claim of one transaction, through all its runs. */
export class Claim {
  readonly #age: bigint;
  readonly #deps: ClientDependencies;
  readonly #wanted = new WantedKeys();
  #stay: Stay | undefined;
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
  /** The time that the claims before this one in the client's line are expected to take. */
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

  /** Whether the latest lost run has used keys that were not claimed yet. */
  get hasGrown(): boolean {
    return this.#hasGrown;
  }

  /** Whether the transaction has gone past a long claim in its client's line, so that only the leaders decide. */
  get hasOvertaken(): boolean {
    return this.#stay?.place.isHeld === false;
  }

  /** By this id the lines know the transaction's own requests; `undefined` while the claim stands in none. */
  get id(): number | undefined {
    return this.#stay?.id;
  }

  /**
   * Whether the transaction's locks take the claim's place. What is only read has no lock, and stays claimed until the commit. So does all of a slow run, which
   * learns from its release whom it has kept waiting.
   */
  get endsWithLocks(): boolean {
    return !this.#wanted.hasReads && !this.#isSlow;
  }

  /**
   * Adds what a lost run has used. The next run has the keys for twice as long as this one took, and no longer: a closure may hang, or wait
   * for a write of its own program that waits for the claim.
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
   * Waits in line. Whatever the outcome, the caller has to `release` the claim.
   *
   * @throws {TransactionError} with code `lockTimeout` if a lock is in the way until the time to wait is over; `aborted`; or what a request failed of.
   */
  async take(time: CallTime): Promise<ClaimOutcome> {
    const { resolver, runtime } = this.#deps;
    const waiter = { start: this.#age, primary: undefined };
    while (true) {
      const stay = this.#join();
      if (!(await this.#awaitTurn(stay.place, time))) return 'late';
      // The leader would only tell of the same lock, and each of thousands of claims would spend its patience on that.
      const known = this.#wanted.firstWritten((key) => resolver.waits.lockOf(key));
      // A known lock's wait is joined in this turn. Later it may have ended, and a new one would keep the lock known to other claims for ever.
      const outcome = known === undefined ? await this.#askLeaders(stay, time) : [known];
      if (this.#failure?.code === 'aborted') throw this.#failure;
      if (typeof outcome === 'string') {
        stay.run = { startMs: runtime.clock.monotonicMs(), end: this.#limitRun(time), time };
        return outcome;
      }
      this.release();
      // The first of these waits begins in this turn, so that the next claim in the client's line knows of the lock.
      for (const locks of byTransaction(outcome)) await yieldTo(locks, waiter, this.#deps, time);
      if (known === undefined) this.#patienceMs = Math.min(2 * this.#patienceMs, maxPatienceMs);
    }
  }

  /** Begins the run's time anew, since it has locked further keys. A run that was lost at a lock tells little of how long all of them take. */
  prolong(): void {
    const run = this.#stay?.run;
    run?.end.cancel();
    if (run !== undefined) run.end = this.#limitRun(run.time);
  }

  /** Notes that a leader has ended the claim in its region, because the transaction has locked keys there. */
  noteEnded(regionId: number): void {
    const parts = this.#stay?.parts;
    for (const part of parts?.values() ?? []) if (part.regionId === regionId) parts?.delete(part.number);
  }

  /** Leaves all lines. Nobody waits for the leaders' answers, since a claim ends by itself. */
  release(): void {
    const stay = this.#stay;
    if (stay === undefined) return;
    this.#stay = undefined;
    stay.renewal?.cancel();
    stay.run?.end.cancel();
    this.#released = Promise.all([...stay.parts.values()].map((part) => this.#tell(stay, part, { releases: true })));
    this.#deps.resolver.claims.leave(stay.place);
  }

  /** After a release, waits until the leaders have had their chance to set `failure`. */
  async settle(): Promise<void> {
    if (this.#isSlow) await this.#released;
  }

  /** Releases the claim after the last run, and waits until the leaders have told whether an operator has aborted that. */
  async end(): Promise<void> {
    this.release();
    await this.#released;
  }

  #limitRun(time: CallTime): TimerHandle {
    const holdMs = Math.max(shortMs, 2 * this.#runMs);
    // After a given time the run cannot commit, and its closure may be waiting for a write that waits for this claim.
    return this.#deps.runtime.timers.after(time.isGiven ? Math.min(holdMs, time.remainingMs) : holdMs, () =>
      this.release(),
    );
  }

  /** The age from which on other claims are overruled, if the transaction may wait no longer; and the time after which to look again. */
  #urgency(time: CallTime): { readonly overrulesAfterMs: number | undefined; readonly lookInMs: number } {
    const runMs = runFactor * this.#runMs;
    const keptMs = reserveMs(time, this.#aheadMs);
    // Only a given time has to include the run.
    const dueInMs = time.remainingMs - keptMs - (time.isGiven ? runMs : 0);
    if (dueInMs > 0) return { overrulesAfterMs: undefined, lookInMs: Math.ceil(dueInMs) };
    // The less time is left, the younger the claims that have to end.
    const overrulesAfterMs = Math.ceil(
      Math.max(Math.min(keptMs, Math.max(reserveMs(time), time.remainingMs)) / 2, runMs),
    );
    return { overrulesAfterMs, lookInMs: Math.ceil(reserveMs(time) / 4) };
  }

  #join(): Stay {
    this.release();
    const id = this.#deps.runtime.random.integer(1, 2 ** 48);
    const [line, names] = [this.#deps.resolver.claims, this.#wanted.names()];
    const turnMs = this.#runMs === 0 ? unknownRunMs : runFactor * this.#runMs;
    this.#aheadMs = msPerCall * line.size + turnMs * line.mostWritersOf(names.written);
    const place = line.join(this.#age, id, names);
    this.#stay = { id, place, parts: new Map() };
    return this.#stay;
  }

  async #awaitTurn(place: ClaimPlace, time: CallTime): Promise<boolean> {
    const { resolver, runtime } = this.#deps;
    const heldMs = (other: ClaimPlace): number =>
      runtime.clock.monotonicMs() - (heldSince.get(other) ?? Number.POSITIVE_INFINITY);
    while (!place.isHeld) {
      const { lookInMs, overrulesAfterMs } = this.#urgency(time);
      if (overrulesAfterMs && resolver.claims.holdersAheadOf(place).some((other) => heldMs(other) >= overrulesAfterMs))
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

  /** Resolves with the locks in the way, which may be none, if the claim has run out of patience. */
  async #askLeaders(stay: Stay, time: CallTime): Promise<ClaimOutcome | readonly kvrpcpb.LockInfo[]> {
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
      const answer = await this.#ask(stay, question, time).catch(toTransactionError);
      if (Error.isError(answer)) {
        if (answer.code !== 'rejected' && answer.code !== 'invalidArgument') throw time.explain(answer);
        return 'local';
      }
      const { errors, isAborted, isHeld, isOverruled } = answer.response;
      if (isAborted) this.#failure = abortedByOperator();
      if (isAborted || isOverruled) return [];
      const locks = errors.flatMap(({ locked }) => locked ?? []);
      if (isHeld && stay.renewal === undefined) {
        patientUntilMs = clock.monotonicMs() + this.#patienceMs - (locks.length > 0 ? lockWaitMs : 0);
        stay.renewal = timers.every(renewEveryMs, () => this.#renew(stay, number));
      }
      isNewPart = isHeld && locks.length === 0;
      if (isNewPart) {
        open = answer.rest;
        number += 1;
        continue;
      }
      for (const [{ lockVersion }] of byTransaction(locks)) this.#renew(stay, number, lockVersion);
      const [lock] = locks;
      const { key } = open[0] as ClaimItem;
      time.heldUpBy(() => (lock === undefined ? lostTo(key) : lockTimeout(lock, this.#deps, time)));
      const isLate = time.waitLeftMs < 2 || time.isTooLateToAsk;
      if (isLate && locks.length === 0) return 'late';
      if (isLate || patienceLeftMs() < 2) return locks;
    }
    return 'held';
  }

  /** Asks the region of the first open item for those that it holds. */
  async #ask(
    stay: Stay,
    { number, open, ...waits }: Question,
    time: CallTime,
  ): Promise<{ readonly response: kvrpcpb.ClaimKeysResponse; readonly rest: readonly ClaimItem[] }> {
    const { clusterKey } = open[0] as ClaimItem;
    let rest = open;
    const { response } = await this.#deps.requests.byClusterKey(
      'claim',
      clusterKey,
      kvClaimKeys,
      (context, region) => {
        const first = firstPartOf(open, region, number);
        rest = first.rest;
        stay.parts.set(number, first.part);
        return this.#request(stay, first.part, { context, ...waits });
      },
      time.options,
    );
    return { response, rest };
  }

  /** Renews the parts that come before the one which is being asked for. */
  #renew(stay: Stay, asked: number, passedLock?: bigint): void {
    for (const part of stay.parts.values())
      if (part.number < asked) void this.#tell(stay, part, { renews: true, passedLock });
  }

  /** Renews or releases a part, and never rejects. If a split has given the part's first key to another store, the claim ends by itself. */
  #tell(stay: Stay, { items, number }: ClaimPart, fields: Partial<kvrpcpb.ClaimKeysRequest>): Promise<void> {
    const { config, inBackground, requests, resolver, runtime } = this.#deps;
    if (stay.run && resolver.claims.hasFollowers(stay.place)) stay.followedSinceMs ??= runtime.clock.monotonicMs();
    const asking = requests.byClusterKey(
      'claim',
      (items[0] as ClaimItem).clusterKey,
      kvClaimKeys,
      (context) => this.#request(stay, { number, items: items.slice(0, 1) }, { context, ...fields }),
      { timeoutMs: Math.min(config.requestTimeoutMs, 2 * renewEveryMs) },
    );
    inBackground(() => asking);
    return asking.then(
      ({ response }) => this.#hear(stay, response),
      () => {},
    );
  }

  #hear(stay: Stay, { inTheWayMs = 0, isAborted, isOverruled }: kvrpcpb.ClaimKeysResponse): void {
    if (stay.run === undefined) return;
    if (isAborted) this.#failure ??= abortedByOperator();
    if (isOverruled && this.#stay === stay) this.release();
    if (!this.#isSlow) return;
    if (isOverruled) this.#failure ??= overruled();
    const { resolver, runtime } = this.#deps;
    const nowMs = runtime.clock.monotonicMs();
    const waitedMs = Math.max(Math.min(inTheWayMs, nowMs - stay.run.startMs), nowMs - (stay.followedSinceMs ?? nowMs));
    if (waitedMs <= warnAfterMs || warned.has(resolver.claims)) return;
    warned.add(resolver.claims);
    const place = this.#lostAt === undefined ? '' : ` at ${describedKey(this.#lostAt)}`;
    const text = `A transaction runs again after a conflict${place}, and its claim has kept other writers waiting for over a second.`;
    process.emitWarning(`${text} ${reportAdvice}`, { type: 'FlotillaWarning', code: 'FLOTILLA_LONG_CLAIM' });
  }

  #request(
    stay: Stay,
    part: Omit<ClaimPart, 'regionId'>,
    fields: Partial<kvrpcpb.ClaimKeysRequest>,
  ): kvrpcpb.ClaimKeysRequest {
    const keysOf = (use: ClaimItem['use']) => part.items.filter((item) => item.use === use);
    const ranMs = stay.run === undefined ? 0 : this.#deps.runtime.clock.monotonicMs() - stay.run.startMs;
    return kvrpcpb.ClaimKeysRequest.create({
      ...fields,
      claimId: stay.id,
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
  readonly open: readonly ClaimItem[];
  readonly number: number;
  readonly waitMs: number;
  readonly lockWaitMs: number;
  readonly overrulesAfterMs: number | undefined;
}
