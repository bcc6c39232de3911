import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import {
  compareKeys,
  isSnapshotHold,
  prefixEnd,
  readSnapshotHold,
  snapshotHoldPrefix,
  successorOf,
} from '@flotilla/region';
import { type TimerHandle, TransientMap } from '@flotilla/runtime';
import { physicalPartOf } from '@flotilla/txn-format';
import type { ClientDependencies, Reader } from '../client/client-dependencies.ts';
import { SnapshotUse, UsedSnapshots, type Versioned } from '../client/snapshot-use.ts';

/**
 * The record of a client that keeps old versions from being collected: until when the client lives, and the oldest snapshot that it
 * reads.
 */
export interface Hold {
  readonly key: Uint8Array;
  readonly oldest: bigint;
  /** In milliseconds of the timestamps. */
  readonly untilMs: number;
}

const holdPrefix = Buffer.from(snapshotHoldPrefix);
const holdEnd = prefixEnd(holdPrefix);
/** A hold of a client that has died ends by itself. */
const holdLifeMs = 60_000;

const { TinyKv } = tinykvpb;

/**
 * Keeps the snapshots that a client reads for long from being collected, by a record in the cluster that is renewed for as long as
 * there are any. Short ones need none: versions live longer than they do.
 */
export class SnapshotHold {
  readonly #deps: ClientDependencies;
  readonly #key: Uint8Array;
  readonly #live = new TransientMap<Reader, Reader>();
  readonly #snapshots: UsedSnapshots;
  #timer: TimerHandle | undefined;
  #isHeld = false;
  #isClosed = false;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
    this.#snapshots = new UsedSnapshots(deps.runtime.clock, deps.config.holdAfterMs / 2, () => this.#start());
    const id = Buffer.allocUnsafe(8);
    for (let index = 0; index < 8; index += 1) id[index] = deps.runtime.random.integer(0, 256);
    this.#key = Buffer.concat([holdPrefix, id]);
  }

  /** Follows a transaction to its end. */
  follow(transaction: Reader): void {
    if (this.#isClosed) return;
    this.#live.set(transaction, transaction);
    this.#start();
  }

  /** Forgets a transaction that has ended: most live for a few milliseconds. */
  forget(transaction: Reader): void {
    this.#live.delete(transaction);
  }

  /** Follows a snapshot for as long as it is used from time to time. */
  followUse(snapshot: Versioned): SnapshotUse {
    return new SnapshotUse(this.#snapshots, snapshot);
  }

  /** Whether the transaction that began at `start` is followed and has not ended. */
  isFollowed(start: bigint): boolean {
    for (const { snapshotVersion } of this.#live.values()) if (snapshotVersion === start) return true;
    return false;
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
  }

  #start(): void {
    if (this.#isClosed || this.#timer !== undefined) return;
    const { config, inBackground, runtime } = this.#deps;
    this.#timer = runtime.timers.every(config.holdAfterMs / 2, () => inBackground(() => this.#renew()));
    this.#timer.keepAlive?.(false);
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #renew(): Promise<void> {
    const { config, timestamps } = this.#deps;
    let oldest = this.#snapshots.sweep();
    for (const one of this.#live.values()) {
      const version = one.snapshotVersion;
      if (version === undefined) this.#live.delete(one);
      else if (oldest === undefined || version < oldest) oldest = version;
    }
    if (oldest === undefined) this.#stop();
    if (oldest === undefined && !this.#isHeld) return;
    const now = physicalPartOf(await timestamps.next());
    if (oldest !== undefined && now - physicalPartOf(oldest) < config.holdAfterMs) return;
    this.#isHeld = oldest !== undefined;
    const value = Buffer.alloc(16);
    value.writeBigUInt64BE(oldest ?? 0n);
    value.writeBigUInt64BE(BigInt(oldest === undefined ? 0 : now + Math.max(holdLifeMs, config.holdAfterMs)), 8);
    const key = this.#key;
    const build = (context: kvrpcpb.Context) => kvrpcpb.RawPutRequest.create({ context, key, value });
    await this.#deps.requests.byClusterKey('hold', key, TinyKv.rawPut, build, {});
  }
}

/** The holds of all clients, those of dead ones among them. */
export async function readHolds(deps: ClientDependencies): Promise<readonly Hold[]> {
  const holds: Hold[] = [];
  for (let from: Uint8Array = holdPrefix; from.length > 0 && compareKeys(from, holdEnd) < 0;) {
    // Without an end, the store would go on through the region's long values and raw keys.
    const range = { startKey: from, endKey: holdEnd, limit: 1_024 };
    const build = (context: kvrpcpb.Context) => kvrpcpb.RawScanRequest.create({ context, ...range });
    const { region, response } = await deps.requests.byClusterKey('holds', from, TinyKv.rawScan, build, {});
    // A store of an early release ignores the end.
    const ours = response.kvs.filter(({ key }) => compareKeys(key, holdEnd) < 0);
    for (const { key, value } of ours.filter(isSnapshotHold)) holds.push({ key, ...readSnapshotHold(value) });
    const last = ours.at(-1)?.key;
    from = last === undefined ? region.endKey : successorOf(last);
  }
  return holds;
}

/** Removes the hold of a client that has gone. */
export async function removeHold({ key }: Hold, deps: ClientDependencies): Promise<void> {
  const build = (context: kvrpcpb.Context) => kvrpcpb.RawDeleteRequest.create({ context, key });
  await deps.requests.byClusterKey('hold', key, TinyKv.rawDelete, build, {});
}
