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
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { Deadline, type TimerHandle } from '@flotilla/runtime';
import type { ClaimPlace } from '@flotilla/txn-format';
import type { CallTime } from './call-time.ts';
import { type ClaimItem, type ClaimPart, firstPartOf, type UsedKeys, WantedKeys } from './claimed-keys.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { lostTo } from './contention-errors.ts';
import { byTransaction } from './lock-resolver.ts';
import { lockTimeout, yieldTo } from './lock-wait.ts';
import { toTransactionError } from './transaction-error.ts';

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

const { kvClaimKeys } = flotillapb.Transactions;

/** One stay of a claim in the lines. */
interface Stay {
  /** Names the stay to the leaders, so that a late release ends no later one. */
  readonly id: number;
  readonly place: ClaimPlace;
  /** What the leaders have been asked for and have not ended, by the number of the part. */
  readonly parts: Map<number, ClaimPart>;
  readonly timers: TimerHandle[];
}

/** The claim of one transaction, through all its runs. */
export class Claim {
  readonly #age: bigint;
  readonly #deps: ClientDependencies;
  readonly #wanted = new WantedKeys();
  #stay: Stay | undefined;
  #patienceMs = shortMs;
  #holdMs = shortMs;

  /** `age` is the start timestamp of the transaction's first run. */
  constructor(age: bigint, deps: ClientDependencies) {
    this.#age = age;
    this.#deps = deps;
  }

  /** By this id the lines know the transaction's own requests; `undefined` while the claim stands in none. */
  get id(): number | undefined {
    return this.#stay?.id;
  }

  /** Whether the transaction's locks take the claim's place. What is only read has no lock, and stays claimed until the commit. */
  get endsWithLocks(): boolean {
    return !this.#wanted.hasReads;
  }

  /**
   * Adds what a lost run has used. The next run has the keys for twice as long as this one took, and no longer: a closure may hang, or wait
   * for a write of its own program that waits for the claim.
   */
  add(used: UsedKeys, runMs = 0): this {
    this.#wanted.add(used);
    this.#holdMs = Math.max(this.#holdMs, 2 * runMs);
    return this;
  }

  /**
   * Waits in line. Whatever the outcome, the caller has to `release` the claim.
   *
   * @throws {TransactionError} with code `lockTimeout` if a lock is in the way until the time to wait is over; or what a request failed of.
   */
  async take(time: CallTime): Promise<ClaimOutcome> {
    const { clusterVersion, resolver, runtime } = this.#deps;
    const waiter = { start: this.#age, primary: undefined };
    while (true) {
      const stay = this.#join();
      if (!(await this.#awaitTurn(stay.place, time))) return 'late';
      // The leader would only tell of the same lock, and each of thousands of claims would spend its patience on that.
      const known = this.#wanted.firstWritten((key) => resolver.waits.lockOf(key));
      const asking = known === undefined && clusterVersion.allows('claims') ? this.#askLeaders(stay, time) : undefined;
      const outcome = (await asking) ?? (known === undefined ? 'local' : [known]);
      if (typeof outcome === 'string') {
        // After a given time the run cannot commit, and its closure may be waiting for a write that waits for this claim.
        const holdMs = time.isGiven ? Math.min(this.#holdMs, time.remainingMs) : this.#holdMs;
        stay.timers.push(runtime.timers.after(holdMs, () => this.release()));
        return outcome;
      }
      this.release();
      // The first of these waits begins in this turn, so that the next claim in the client's line knows of the lock.
      for (const locks of byTransaction(outcome)) await yieldTo(locks, waiter, this.#deps, time);
      if (known === undefined) this.#patienceMs = Math.min(2 * this.#patienceMs, maxPatienceMs);
    }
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
    for (const timer of stay.timers) timer.cancel();
    for (const part of stay.parts.values()) this.#tell(stay, part, { releases: true });
    this.#deps.resolver.claims.leave(stay.place);
  }

  #join(): Stay {
    this.release();
    const id = this.#deps.runtime.random.integer(1, 2 ** 48);
    const place = this.#deps.resolver.claims.join(this.#age, id, this.#wanted.names());
    this.#stay = { id, place, parts: new Map(), timers: [] };
    return this.#stay;
  }

  async #awaitTurn(place: ClaimPlace, time: CallTime): Promise<boolean> {
    if (place.isHeld) return true;
    const deadline = new Deadline(this.#deps.runtime, { signal: time.options.signal, timeoutMs: time.waitLeftMs });
    await new Promise<void>((resolve) => {
      const stopListening = deadline.onEnd(() => resolve());
      void place.turn.finally(stopListening).then(resolve);
    });
    time.throwIfCancelled();
    return place.isHeld && !time.isTooLateToAsk;
  }

  /** Resolves with the locks in the way, which may be none, if the claim has run out of patience. */
  async #askLeaders(stay: Stay, time: CallTime): Promise<ClaimOutcome | readonly kvrpcpb.LockInfo[]> {
    const { maxWaitMs, runtime } = this.#deps;
    const { clock, timers } = runtime;
    let patientUntilMs = Number.POSITIVE_INFINITY;
    const patienceLeftMs = (): number => Math.max(0, patientUntilMs - clock.monotonicMs());
    let open = this.#wanted.items();
    let number = 0;
    while (open.length > 0) {
      // The store may wait for the turn and then for locks, and its answer has to come in time.
      const waitMs = Math.floor(Math.min(maxWaitMs, time.waitLeftMs / 2, patienceLeftMs()));
      const lockWaitMs = Math.floor(Math.min(waitMs / 2, this.#patienceMs));
      const answer = await this.#ask(stay, { open, number, waitMs, lockWaitMs }, time).catch(toTransactionError);
      if (answer instanceof Error) {
        if (answer.code !== 'rejected' && answer.code !== 'invalidArgument') throw time.explain(answer);
        // Only a user who may write a key may keep others from writing it.
        return this.#wanted.dropReads() ? [] : 'local';
      }
      const { errors, isHeld } = answer.response;
      const locks = errors.flatMap(({ locked }) => locked ?? []);
      if (isHeld && stay.timers.length === 0) {
        patientUntilMs = clock.monotonicMs() + this.#patienceMs - (locks.length > 0 ? lockWaitMs : 0);
        stay.timers.push(timers.every(renewEveryMs, () => this.#renew(stay, number)));
      }
      if (isHeld && locks.length === 0) {
        open = answer.rest;
        number += 1;
        continue;
      }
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
    { lockWaitMs, number, open, waitMs }: Question,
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
        return this.#request(stay, first.part, { context, waitMs, lockWaitMs });
      },
      time.options,
    );
    return { response, rest };
  }

  /** Renews the parts that come before the one which is being asked for. */
  #renew(stay: Stay, asked: number): void {
    for (const part of stay.parts.values()) if (part.number < asked) this.#tell(stay, part, { renews: true });
  }

  /** Renews or releases a part. After a split only the region of the part's first key has the claim. */
  #tell(stay: Stay, { items, number }: ClaimPart, fields: { releases: true } | { renews: true }): void {
    const { config, inBackground, requests } = this.#deps;
    const { clusterKey } = items[0] as ClaimItem;
    inBackground(() =>
      requests.byClusterKey(
        'claim',
        clusterKey,
        kvClaimKeys,
        (context) => this.#request(stay, { number, items: items.slice(0, 1) }, { context, ...fields }),
        { timeoutMs: Math.min(config.requestTimeoutMs, 2 * renewEveryMs) },
      ),
    );
  }

  #request(
    stay: Stay,
    part: Omit<ClaimPart, 'regionId'>,
    fields: Partial<kvrpcpb.ClaimKeysRequest>,
  ): kvrpcpb.ClaimKeysRequest {
    const keysOf = (use: ClaimItem['use']) => part.items.filter((item) => item.use === use);
    return kvrpcpb.ClaimKeysRequest.create({
      ...fields,
      claimId: stay.id,
      part: part.number,
      age: this.#age,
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
}
