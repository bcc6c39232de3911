import type { errorpb, flotillapb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert, clientOf, noteWait, type Runtime } from '@flotilla/runtime';
import { type ClaimedKeys, ClaimLine, type ClaimPlace } from '@flotilla/txn-format';
import type { TakenKey } from '../records/record-changes.ts';
import { type ClaimPart, RegionClaim } from './region-claim.ts';

interface RegionClaims {
  readonly line: ClaimLine;
  /** The live and the overruled claims, by their ids. */
  readonly byId: Map<number, RegionClaim>;
}

/** What a request that writes or locks keys says of claims. A request that says nothing is kept out by every claim. */
export interface Writer {
  readonly context: kvrpcpb.Context | undefined;
  readonly claimId?: number | undefined;
  readonly startVersion?: bigint | undefined;
  /** Whether the writer has waited for most of its time, and ends the claims in its way. */
  readonly overrules?: boolean | undefined;
}

/** A key that a writer cannot have, and the claim that keeps it. */
export interface KeptKey {
  readonly key: Uint8Array;
  readonly claim: RegionClaim;
}

/** Commits the expiry of entries. */
type Expire = (context: kvrpcpb.Context, keys: readonly Uint8Array[]) => Promise<unknown>;

/** Writers wait in the store for a claim that is younger than this. After twice this time, a client's admission takes their requests for stuck. */
const briefMs = 100;
/** Writers that wait at their clients have half of a claim's time to come back, and at most this long. */
const maxReturnMs = 250;
/** The sweeper comes back for further entries by itself. */
const maxExpired = 1_024;
/** The memory of all claims of a store. A key counts as its own bytes and `bytesPerKey`. */
const maxBytes = 64 * 1024 * 1024;
const bytesPerKey = 200;

/**
 * The claims of transactions that have lost a run, for the regions that a store leads. Claims get their keys in the order of their age, and
 * `RegionSteps.change` keeps every other writer from the keys of a held claim.
 *
 * A claim that ends stays in the line until the writers that have waited for it have had their turn. So a line of claims keeps no writer out
 * for good.
 *
 * Claims only decide who goes first. They are neither logged nor confirmed, and a claim that is lost costs its transaction a run.
 */
export class KeyClaims {
  readonly #runtime: Runtime;
  readonly #expire: Expire;
  /** Only regions that have claims. */
  readonly #regions = new Map<number, RegionClaims>();
  /** The live claims, by their names. */
  readonly #live = new Map<string, RegionClaim>();
  /** Invariant: the sum of the claims that have not ended, and at most `maxBytes`. */
  #bytes = 0;
  #joined = 0;
  #isClosed = false;

  constructor(runtime: Runtime, expire: Expire) {
    this.#runtime = runtime;
    this.#expire = expire;
  }

  get heldCount(): number {
    return [...this.#live.values()].filter(({ isHeld }) => isHeld).length;
  }

  live(): RegionClaim[] {
    return [...this.#live.values()];
  }

  /** The writers that wait for a claim, and the claims that wait in line for one of the keys that it writes. */
  waitersOf(claim: RegionClaim): flotillapb.KeyWaiter[] {
    const waiters = claim.waiting.list();
    if (!this.hasFollowers(claim)) return waiters;
    const written = new Set([...claim.parts.values()].flatMap(({ keys }) => keys.written));
    for (const other of this.#regions.get(claim.context.regionId)?.byId.values() ?? []) {
      const open = other.state === 'live' ? [...other.parts.values()].filter(({ place }) => !place.isHeld) : [];
      const name = open.flatMap(({ keys }) => [...keys.written, ...keys.read]).find((one) => written.has(one));
      if (name === undefined || other === claim) continue;
      const key = Buffer.from(name, 'latin1');
      waiters.push({ client: clientOf(other.context), key, waitedMs: Math.round(other.inLineMs), idleMs: 0 });
    }
    return waiters;
  }

  /** Whether a region has claims, which is rare. */
  hasAny(regionId: number): boolean {
    return this.#regions.size > 0 && this.#regions.has(regionId);
  }

  /** The claim that a request names as its own. */
  of({ claimId = 0, context }: Writer): RegionClaim | undefined {
    return this.#regions.get(context?.regionId ?? 0)?.byId.get(claimId);
  }

  /** The claim that has a request's part, in whichever region. After a split, the part's first key may lead to another region than the claim's. */
  withPart({ claimId, part }: kvrpcpb.ClaimKeysRequest): RegionClaim | undefined {
    for (const { byId } of this.#regions.values()) {
      const claim = byId.get(claimId);
      if (claim?.parts.has(part)) return claim;
    }
    return undefined;
  }

  /** The first of some keys that a claim keeps from a writer. A writer that overrules ends such claims instead. */
  firstKept(regionId: number, keys: readonly TakenKey[], writer: Writer): KeptKey | undefined {
    if (!this.hasAny(regionId)) return undefined;
    for (const { key, lock, name } of keys) {
      for (const { claim, place } of this.#holdersOf(regionId, name)) {
        if (claim.id === writer.claimId || claim.letsPass(writer.startVersion)) continue;
        // The writer has locked the key for update, and the claim may be about to wait for that lock.
        if (lock !== undefined && !claim.isGranted(place)) continue;
        if (writer.overrules !== true) return { key, claim };
        this.end(claim, 'overruled');
      }
    }
    return undefined;
  }

  /** Lets a refused writer wait for a young claim, and try `again`. Resolves with the last answer, which may still be a claim's refusal. */
  async retryBriefly<Response extends { readonly regionError: errorpb.Error | undefined }>(
    refused: Response,
    context: kvrpcpb.Context,
    again: () => Promise<Response>,
  ): Promise<Response> {
    const { maxExecutionDurationMs } = context;
    noteWait(context);
    const { clock } = this.#runtime;
    // A wait until the caller's deadline would leave the outcome of its write unknown.
    const endMs = clock.monotonicMs() + Math.min(briefMs, (maxExecutionDurationMs || Number.POSITIVE_INFINITY) / 4);
    const met: RegionClaim[] = [];
    let onAnswer = (): void => {};
    const answered = new Promise<void>((resolve) => {
      onAnswer = resolve;
    });
    try {
      for (let response = refused; ; response = await again()) {
        const { claim: name, claimedKey } = response.regionError?.serverIsBusy ?? {};
        if (name === undefined || claimedKey === undefined) return response;
        const claim = this.#live.get(name);
        const waitMs = Math.min(endMs - clock.monotonicMs(), briefMs - (claim?.heldMs ?? 0));
        if (claim === undefined && waitMs > 0) continue;
        if (claim === undefined) return response;
        met.push(claim);
        claim.writers.add(answered);
        if (waitMs > 0 && (await claim.awaitChange(context, claimedKey, waitMs))) continue;
        claim.hasSentAway = true;
        return response;
      }
    } finally {
      for (const { writers } of met) writers.delete(answered);
      onAnswer();
    }
  }

  /** Waits for the claim that a refusal has named. Resolves with whether the claim is still in the way. */
  async awaitEnd({ claim = '', context, key, waitMs }: kvrpcpb.AwaitUnlockRequest): Promise<boolean> {
    return (await this.#live.get(claim)?.awaitChange(context, key, waitMs)) === false;
  }

  /** Has an entry expire as soon as the claim that keeps it has ended. */
  putOffExpiry({ claim, key }: KeptKey): void {
    if (claim.expired.size < maxExpired) claim.expired.set(keyText(key), key);
  }

  /**
   * Whether a transaction may commit although an entry that it has read has expired. While claims put the expiry off, some readers have seen
   * the entry and others have not. So only one of them may commit: the one whose claim is the oldest.
   */
  outlastsExpiry(reader: Writer, key: Uint8Array): boolean {
    const holders = this.#holdersOf(reader.context?.regionId ?? 0, keyText(key));
    const [oldest] = holders.filter(({ claim }) => claim.mayOutlastExpiry);
    if (oldest === undefined || oldest.claim.id !== reader.claimId) return false;
    for (const { claim } of holders) claim.mayOutlastExpiry = claim === oldest.claim;
    return true;
  }

  /** Adds a request's part to its claim, which may be new. Returns `undefined` if the store has no room. */
  join(context: kvrpcpb.Context, request: kvrpcpb.ClaimKeysRequest): RegionClaim | undefined {
    const { age, claimId, part, ranges, readKeys, writtenKeys } = request;
    const { regionId } = context;
    const named = [...writtenKeys, ...readKeys, ...ranges.flatMap(({ endKey, startKey }) => [startKey, endKey])];
    const bytes = named.reduce((sum, { length }) => sum + length + bytesPerKey, 8 * bytesPerKey);
    if (this.#bytes + bytes > maxBytes || this.#isClosed) return undefined;
    const region: RegionClaims = this.#regions.get(regionId) ?? { line: new ClaimLine(), byId: new Map() };
    this.#joined += 1;
    const claim = this.of(request) ?? new RegionClaim(request, `${regionId} ${this.#joined}`, context, this.#runtime);
    assert(claim.state === 'live', 'only a live claim grows');
    const keys = claimedKeysOf(request);
    claim.parts.set(part, { keys, place: placeIn(region.line, age, claim, keys), isGranted: false });
    claim.bytes += bytes;
    this.#bytes += bytes;
    region.byId.set(claimId, claim);
    this.#regions.set(regionId, region);
    this.#live.set(claim.name, claim);
    return claim;
  }

  /** Ends the claims before a waiting part that have been held for `heldMs`. If there were any, the part goes first. */
  overruleFor(claim: RegionClaim, part: ClaimPart, heldMs: number): void {
    const { byId, line } = this.#regions.get(claim.context.regionId) as RegionClaims;
    const ahead = line.holdersAheadOf(part.place).flatMap(({ owner }) => byId.get(owner) ?? []);
    const long = ahead.filter((other) => other.isHeld && other.heldMs >= heldMs);
    if (long.length === 0) return;
    const former = part.place;
    part.place = placeIn(line, 0n, claim, part.keys);
    line.leave(former);
    for (const other of long) {
      other.hasSentAway = false;
      this.end(other, 'overruled');
    }
  }

  /** Whether other claims wait in line for this one. */
  hasFollowers({ context, parts }: RegionClaim): boolean {
    const line = this.#regions.get(context.regionId)?.line;
    return [...parts.values()].some(({ place }) => place.isHeld && line?.hasFollowers(place));
  }

  /** Lets writers have a claim's keys at once, and the next claims after them. */
  end(claim: RegionClaim | undefined, state: 'ended' | 'overruled' = 'ended'): void {
    if (claim === undefined || claim.state === 'ended') return;
    const { regionId } = claim.context;
    const region = this.#regions.get(regionId) as RegionClaims;
    const wasLive = this.#live.delete(claim.name);
    claim.state = state;
    if (state === 'ended') {
      claim.lease?.cancel();
      region.byId.delete(claim.id);
      this.#bytes -= claim.bytes;
      assert(this.#bytes >= 0, 'a claim ends once');
    }
    const leave = (): void => {
      if (wasLive) for (const { place } of claim.parts.values()) region.line.leave(place);
      if (region.byId.size + region.line.size === 0 && this.#regions.get(regionId) === region)
        this.#regions.delete(regionId);
    };
    const turns = wasLive && !this.#isClosed ? this.#turnsAfter(claim) : [];
    claim.wake();
    if (turns.length === 0) leave();
    else void Promise.allSettled(turns).then(leave);
  }

  /** Ends all claims in a region that the store no longer leads, so that those who wait find the new leader. */
  forget(regionId: number): void {
    for (const claim of [...(this.#regions.get(regionId)?.byId.values() ?? [])]) this.end(claim);
    this.#regions.delete(regionId);
  }

  close(): void {
    this.#isClosed = true;
    for (const regionId of [...this.#regions.keys()]) this.forget(regionId);
  }

  /** What has to happen between a claim and the next. */
  #turnsAfter({ context, expired, hasSentAway, heldMs, writers }: RegionClaim): Promise<unknown>[] {
    const turns: Promise<unknown>[] = [...writers];
    // Not in this turn, which may be in the middle of another step's decision.
    if (expired.size > 0) turns.push(Promise.resolve().then(() => this.#expire(context, [...expired.values()])));
    if (hasSentAway) turns.push(this.#runtime.timers.sleep(Math.min(maxReturnMs, heldMs / 2)));
    return turns;
  }

  /** The live claims that hold the key with this `keyText`. */
  #holdersOf(regionId: number, name: string): { readonly claim: RegionClaim; readonly place: ClaimPlace }[] {
    const region = this.#regions.get(regionId);
    return (region?.line.holdersOf(name) ?? []).flatMap((place) => {
      const claim = region?.byId.get(place.owner);
      return claim?.state === 'live' ? { claim, place } : [];
    });
  }
}

function placeIn(line: ClaimLine, age: bigint, claim: RegionClaim, keys: ClaimedKeys): ClaimPlace {
  const place = line.join(age, claim.id, keys);
  void place.turn.then(() => place.isHeld && claim.noteHeld());
  return place;
}

function claimedKeysOf({ ranges, readKeys, writtenKeys }: kvrpcpb.ClaimKeysRequest): ClaimedKeys {
  const written = new Set(writtenKeys.map(keyText));
  return {
    written: [...written].sort(),
    read: [...new Set(readKeys.map(keyText))].filter((name) => !written.has(name)),
    ranges: ranges.map(({ endKey, startKey }) => ({ start: keyText(startKey), end: keyText(endKey) || undefined })),
  };
}
