import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert, nextTurn, type TimerHandle } from '@flotilla/runtime';
import { type ClaimedKeys, ClaimLine, type ClaimPlace, clusterKeyOf } from '@flotilla/txn-format';
import { lockedError, maxKeyErrors } from './key-error.ts';
import { enterRegion } from './region-door.ts';
import { contextOf, type RegionSteps } from './region-steps.ts';
import type { RequestScope } from './request-scope.ts';

/** One part of a claim, as one request has brought it. */
interface Part {
  readonly number: number;
  readonly place: ClaimPlace;
  readonly bytes: number;
  /** The requests for this part that are being answered. Without one, `expiry` runs. */
  asking: number;
  expiry: TimerHandle | undefined;
  /** The writers that wait for the part to end. */
  readonly writers: Set<() => void>;
}

interface RegionClaims {
  readonly line: ClaimLine;
  /** By the id of their claim. */
  readonly parts: Map<number, Part[]>;
}

/** What a request that writes or locks keys says of claims. */
type Writer = Pick<kvrpcpb.PrewriteRequest, 'context' | 'claimId'>;

/** A claim ends this long after its last request. So others wait no longer for a client that has died. */
const leaseMs = 1_000;
/** A writer waits this long at a time, which is half of the time after which a client gives an attempt up. */
const maxWriterWaitMs = 1_000;
/** The memory of all claims of a store. A key counts as its own bytes and `bytesPerKey`. */
const maxBytes = 64 * 1024 * 1024;
const bytesPerKey = 200;

const { create } = kvrpcpb.ClaimKeysResponse;

const keptClaimed = errorpb.Error.create({
  message: 'a transaction that has lost a run has the key to itself',
  serverIsBusy: { reason: 'key is claimed' },
});

/**
 * The claims of transactions that have lost a run, for the regions that a store leads. Claims get their keys in the order of their age, and
 * other writers leave the keys of a held claim alone.
 *
 * Claims only decide who goes first. They are neither logged nor confirmed, and a claim that is lost costs its transaction a run.
 */
export class KeyClaims {
  readonly #steps: RegionSteps;
  /** Only regions that have claims. */
  readonly #regions = new Map<number, RegionClaims>();
  /** Invariant: the sum of the parts that have not ended, and at most `maxBytes`. */
  #bytes = 0;
  #isClosed = false;

  constructor(steps: RegionSteps) {
    this.#steps = steps;
  }

  /** Waits for a claim's turn, and then for the locks on its keys. */
  async answer(request: kvrpcpb.ClaimKeysRequest): Promise<kvrpcpb.ClaimKeysResponse> {
    const { claimId, ranges, readKeys, writtenKeys } = request;
    const { runtime, storage } = this.#steps;
    const context = contextOf(request);
    const { regionId } = context;
    const entered = enterRegion(storage, context, { keys: [...writtenKeys, ...readKeys], ranges });
    if (entered.type === 'refused') return create({ regionError: entered.error });
    if (request.releases) this.end(request);
    const part = request.releases ? undefined : this.#partFor(regionId, request);
    // A store without room keeps nothing, and lets the transaction run.
    if (part === undefined) return create({ isHeld: true });
    const { place } = part;
    part.asking += 1;
    part.expiry?.cancel();
    try {
      if (request.renews) return create({ isHeld: place.isHeld });
      if (!place.isHeld) {
        await this.#within(request.waitMs, place.turn);
        // The writers that have waited for the former holder take their latches first.
        await nextTurn(runtime.timers);
      }
      return place.isHeld ? await this.#awaitLocks(request, place) : create();
    } finally {
      part.asking -= 1;
      if (part.asking === 0 && !place.hasLeft)
        part.expiry = runtime.timers.after(leaseMs, () => this.#end(regionId, claimId));
    }
  }

  /** Whether any held claim has the key with this `keyText`. */
  isHeld(regionId: number, name: string): boolean {
    return (this.#regions.get(regionId)?.line.holdersOf(name).length ?? 0) > 0;
  }

  /** Whether a region has claims, which is rare. */
  hasAny({ context }: Writer): boolean {
    return this.#regions.size > 0 && this.#regions.has(context?.regionId ?? 0);
  }

  /** The first of some keys that another claim holds. */
  firstHeld(writer: Writer, keys: readonly Uint8Array[]): Uint8Array | undefined {
    return this.#holdersOf(writer, keys).keys().next().value;
  }

  /**
   * Waits for the claims that hold some keys now, and resolves with a refusal if one of them goes on for too long. The writer then goes before
   * the next claim, so that a line of claims keeps no writer out for good. Returns `undefined` if there is nothing to wait for.
   */
  behindHolders(writer: Writer, keys: readonly Uint8Array[]): Promise<errorpb.Error | undefined> | undefined {
    const holders = [...new Set([...this.#holdersOf(writer, keys).values()].flat())];
    if (holders.length === 0) return undefined;
    // A wait until the caller's deadline would leave the outcome of its write unknown.
    const waitMs = Math.min(maxWriterWaitMs, (writer.context?.maxExecutionDurationMs || Number.POSITIVE_INFINITY) / 2);
    return new Promise((resolve) => {
      const finish = (refusal?: errorpb.Error): void => {
        timer.cancel();
        for (const { writers } of holders) writers.delete(onEnd);
        resolve(refusal);
      };
      const onEnd = (): void => {
        if (holders.every(({ place }) => place.hasLeft)) finish();
      };
      const timer = this.#steps.runtime.timers.after(waitMs, () => finish(keptClaimed));
      for (const { writers } of holders) writers.add(onEnd);
    });
  }

  /** Ends a writer's claim in its region. */
  end({ claimId = 0, context }: Writer): void {
    this.#end(context?.regionId ?? 0, claimId);
  }

  /** Ends all claims in a region that the store no longer leads, so that those who wait find the new leader. */
  forget(regionId: number): void {
    for (const claimId of [...(this.#regions.get(regionId)?.parts.keys() ?? [])]) this.#end(regionId, claimId);
  }

  close(): void {
    this.#isClosed = true;
    for (const regionId of [...this.#regions.keys()]) this.forget(regionId);
  }

  /** The other claims that hold each key. A locked key is left out: the lock may be the writer's own, and else the writer has to hear of it. */
  #holdersOf(writer: Writer, keys: readonly Uint8Array[]): Map<Uint8Array, Part[]> {
    const found = new Map<Uint8Array, Part[]>();
    const context = contextOf(writer);
    const claims = this.#regions.get(context.regionId);
    if (claims === undefined) return found;
    const entered = enterRegion(this.#steps.storage, context, { keys });
    if (entered.type === 'refused') return found;
    const scope = this.#steps.scopeOf(entered.value);
    for (const key of keys) {
      const places = claims.line.holdersOf(keyText(key)).filter(({ owner }) => owner !== writer.claimId);
      if (places.length === 0 || scope.records(key).lock !== undefined) continue;
      const partsOf = (place: ClaimPlace) => claims.parts.get(place.owner)?.filter((one) => one.place === place) ?? [];
      found.set(key, places.flatMap(partsOf));
    }
    return found;
  }

  /** The part that an earlier request has brought, or a new one; `undefined` if the store has no room. */
  #partFor(regionId: number, request: kvrpcpb.ClaimKeysRequest): Part | undefined {
    const { age, claimId, part: number, ranges, readKeys, writtenKeys } = request;
    const claims: RegionClaims = this.#regions.get(regionId) ?? { line: new ClaimLine(), parts: new Map() };
    const parts = claims.parts.get(claimId) ?? [];
    const known = parts.find((one) => one.number === number);
    if (known !== undefined || request.renews) return known;
    const keys = [...writtenKeys, ...readKeys, ...ranges.flatMap(({ endKey, startKey }) => [startKey, endKey])];
    const bytes = keys.reduce((sum, { length }) => sum + length + bytesPerKey, 4 * bytesPerKey);
    if (this.#bytes + bytes > maxBytes || this.#isClosed) return undefined;
    const place = claims.line.join(age, claimId, claimedKeysOf(request));
    const part: Part = { number, place, bytes, asking: 0, expiry: undefined, writers: new Set() };
    claims.parts.set(claimId, [...parts, part]);
    this.#regions.set(regionId, claims);
    this.#bytes += bytes;
    this.#steps.hits.reservations += 1;
    return part;
  }

  /** A run that began beside a lock would lose again. The latches let the writes pass that were under way before the claim was held. */
  async #awaitLocks(request: kvrpcpb.ClaimKeysRequest, place: ClaimPlace): Promise<kvrpcpb.ClaimKeysResponse> {
    const { runtime, waiters } = this.#steps;
    const endMs = runtime.clock.monotonicMs() + request.lockWaitMs;
    const step = {
      keys: [...request.writtenKeys, ...request.readKeys],
      isGroup: true,
      decide: (scope: RequestScope) => create({ isHeld: place.isHeld, errors: locksOn(request, scope) }),
      isFinal: () => true,
    };
    while (true) {
      const response = await this.#steps.change(request, create, step);
      const key = response.errors[0]?.locked?.key;
      const leftMs = Math.floor(endMs - runtime.clock.monotonicMs());
      if (key === undefined || leftMs <= 0 || !place.isHeld) return response;
      await waiters.wait(clusterKeyOf(key), leftMs);
    }
  }

  #end(regionId: number, claimId: number): void {
    const claims = this.#regions.get(regionId);
    const parts = claims?.parts.get(claimId);
    if (claims === undefined || parts === undefined) return;
    claims.parts.delete(claimId);
    if (claims.parts.size === 0) this.#regions.delete(regionId);
    for (const { bytes, expiry, place, writers } of parts) {
      expiry?.cancel();
      this.#bytes -= bytes;
      claims.line.leave(place);
      for (const onEnd of [...writers]) onEnd();
    }
    assert(this.#bytes >= 0, 'a claim ends once');
  }

  #within(waitMs: number, awaited: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#steps.runtime.timers.after(waitMs, resolve);
      void awaited.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}

function claimedKeysOf({ ranges, readKeys, writtenKeys }: kvrpcpb.ClaimKeysRequest): ClaimedKeys {
  const written = new Set(writtenKeys.map(keyText));
  return {
    written: [...written].sort(),
    read: [...new Set(readKeys.map(keyText))].filter((name) => !written.has(name)),
    ranges: ranges.map(({ endKey, startKey }) => ({ start: keyText(startKey), end: keyText(endKey) || undefined })),
  };
}

/** The locks that would spoil the claim's run. A key that is only read may be locked for update, as for any reader. */
function locksOn({ readKeys, writtenKeys }: kvrpcpb.ClaimKeysRequest, scope: RequestScope): kvrpcpb.KeyError[] {
  const errors: kvrpcpb.KeyError[] = [];
  for (const [at, key] of [...writtenKeys, ...readKeys].entries()) {
    const { lock } = scope.records(key);
    const isInTheWay = at < writtenKeys.length || lock?.kind === 'put' || lock?.kind === 'delete';
    if (lock !== undefined && isInTheWay && errors.push(lockedError(key, lock)) === maxKeyErrors) break;
  }
  return errors;
}
