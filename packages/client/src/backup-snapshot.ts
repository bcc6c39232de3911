import { flotillapb, type MethodDefinition, metapb } from '@flotilla/protocol';
import { compareKeys, epochOf, RegionTree } from '@flotilla/region';
import { backoffMs, poll, retryPolicies } from '@flotilla/runtime';
import { isSchedulerError } from '@flotilla/scheduler-client';
import { type BackupSnapshot, endPart, OpenBackupSnapshot, type Part } from './backup-snapshot-reader.ts';
import { CallDeadline, type CallOptions } from './call-deadline.ts';
import { exhaustionOf, refusedError } from './call-failure.ts';
import { type ClientError, overloadedError, RejectedError, UnavailableError } from './client-error.ts';
import type { StoreCallParts } from './store-channels.ts';

interface LedRegion {
  readonly region: metapb.Region;
  readonly part: Part;
  readonly bytes: number;
}

const maxHoldMs = 10_000;
/** Each attempt holds writes for longer, and pauses for longer after a failure. */
const holds = { backoffInitialMs: 1_000, backoffMaxMs: maxHoldMs };
const { Backups } = flotillapb;

/**
 * Takes a consistent snapshot of all regions, for which writes wait a moment; see `StoreBackupSnapshot` of the raftstore for why it is
 * consistent. Tries again while regions have no leader or change hands.
 *
 * @throws {ClientError} with code `unavailable` (at once where a store is at its limit of backups), `rejected` where a store's version knows none, `cancelled` or
 * `deadlineExceeded`.
 */
export async function takeBackupSnapshot(parts: StoreCallParts, options: CallOptions): Promise<BackupSnapshot> {
  using deadline = new CallDeadline(parts, options);
  const taker = new SnapshotTaker(parts, deadline.signal);
  let reason = 'nothing was tried';
  try {
    deadline.signal.throwIfAborted();
    return await poll<BackupSnapshot>(
      parts.runtime,
      { policy: retryPolicies.call, signal: deadline.signal },
      async (attempt) => {
        const outcome = await taker.attempt(backoffMs(attempt, holds));
        if (typeof outcome !== 'string') return outcome;
        reason = outcome;
        return undefined;
      },
    );
  } catch (error) {
    // The deadline aborts a call of the scheduler, which must not pass for the caller's interrupt.
    if (deadline.ended !== undefined && isSchedulerError(error, 'cancelled')) reason = 'the scheduler does not answer';
    else if (error !== deadline.ended) throw error;
  }
  if (options.signal?.aborted === true) throw deadline.ended;
  throw new UnavailableError(`no consistent cut could be taken: ${reason}`, { cause: deadline.ended });
}

class SnapshotTaker {
  readonly #parts: StoreCallParts;
  readonly #signal: AbortSignal;

  constructor(parts: StoreCallParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  /** The snapshot, or why there is none yet. */
  async attempt(holdMs: number): Promise<BackupSnapshot | string> {
    // Whoever does not answer now is not waited for while writes are held.
    const storeIds = await this.#present();
    const held = await Promise.all(storeIds.map((storeId) => this.#hold(storeId, holdMs)));
    const begun = held.filter((part): part is Part => part !== undefined && !Error.isError(part));
    let isTaken = false;
    try {
      const led = ledRegions(begun);
      // A store that leads no region is not needed.
      const refusal = held.find((part) => Error.isError(part));
      if (refusal !== undefined && gapIn(led) !== undefined) throw refusal;
      const gap = gapIn(led) ?? (await this.#take(begun, led));
      const released = await Promise.all(begun.map((part) => this.#release(part)));
      if (gap !== undefined) return gap;
      if (released.includes(false)) return 'it took too long';
      isTaken = true;
      const approximateBytes = [...led.entries()].reduce((sum, { bytes }) => sum + bytes, 0);
      return new OpenBackupSnapshot(this.#parts, begun, approximateBytes);
    } finally {
      if (!isTaken) await Promise.all(begun.map((part) => endPart(this.#parts, part)));
    }
  }

  /** The stores that answer. @throws {RejectedError} when one knows nothing of backups. */
  async #present(): Promise<readonly number[]> {
    const { config, schedulerClient } = this.#parts;
    const stores = await schedulerClient.getAllStores(this.#signal);
    const there = stores.filter(({ address, state }) => address !== '' && state !== metapb.StoreState.Tombstone);
    const asked = there.map(async ({ id }) => {
      const outcome = await this.#ask(id, Backups.endCut, { cutId: 0 }, config.attemptTimeoutMs);
      if (outcome.type !== 'refused') return outcome.type === 'answered' ? [id] : [];
      const refusal = refusedError('backup', outcome);
      if (refusal.code === 'denied') throw refusal;
      const text = `store ${id} is of a version that cannot be backed up; upgrade it first`;
      throw new RejectedError(text, { cause: outcome.cause });
    });
    return (await Promise.all(asked)).flat();
  }

  /** Asks a store to hold writes. Returns `undefined` if the store does not answer, and an error if it is at its limit of backups. */
  async #hold(storeId: number, holdMs: number): Promise<Part | ClientError | undefined> {
    const outcome = await this.#ask(storeId, Backups.holdWrites, { holdMs }, holdMs);
    if (outcome.type === 'answered') return { storeId, ...outcome.response };
    const said = exhaustionOf(outcome.cause);
    if (said === undefined) return undefined;
    const text = `store ${storeId} says that ${said}, which is its limit`;
    return overloadedError(text, maxHoldMs, { cause: outcome.cause });
  }

  /** Asks each store to keep a snapshot of the regions that it leads. Returns the reason if a store cannot. */
  async #take(parts: readonly Part[], led: RegionTree<LedRegion>): Promise<string | undefined> {
    const regionIds = new Map<Part, number[]>(parts.map((part) => [part, []]));
    for (const { part, region } of led.entries()) regionIds.get(part)?.push(region.id);
    const reasons = await Promise.all(
      [...regionIds].map(async ([{ cutId, storeId }, ids]) => {
        const outcome = await this.#ask(storeId, Backups.takeCut, { cutId, regionIds: ids }, maxHoldMs);
        if (outcome.type !== 'answered') return `store ${storeId} does not answer`;
        return outcome.response.regionError?.message;
      }),
    );
    return reasons.find((reason) => reason !== undefined);
  }

  async #release({ cutId, storeId }: Part): Promise<boolean> {
    const outcome = await this.#ask(storeId, Backups.releaseWrites, { cutId }, maxHoldMs);
    return outcome.type === 'answered' && outcome.response.wereHeld;
  }

  #ask<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    timeoutMs: number,
  ) {
    return this.#parts.channels.attempt(storeId, method, request, this.#signal, timeoutMs);
  }
}

/** The leader of each region. When stores disagree, the later region version, or the later term, wins. */
function ledRegions(parts: readonly Part[]): RegionTree<LedRegion> {
  const candidates = parts.flatMap((part) =>
    part.regions.flatMap(({ approximateSize: bytes, region, term }) =>
      region === undefined ? [] : [{ region, part, bytes, term, version: epochOf(region).version }],
    ),
  );
  candidates.sort((left, right) => left.version - right.version || left.term - right.term);
  const tree = new RegionTree<LedRegion>();
  for (const { bytes, part, region } of candidates) tree.replace({ region, part, bytes });
  return tree;
}

/** Describes a gap, if the regions do not cover the whole key space. */
function gapIn(led: RegionTree<LedRegion>): string | undefined {
  let end: Uint8Array | undefined = new Uint8Array(0);
  let before = 'the first region';
  for (const { region } of led.entries()) {
    if (end === undefined || compareKeys(region.startKey, end) !== 0) break;
    end = region.endKey.length === 0 ? undefined : region.endKey;
    before = `the region after region ${region.id}`;
  }
  return end === undefined ? undefined : `${before} has no leader`;
}
