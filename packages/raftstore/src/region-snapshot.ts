import {
  dataKey,
  dataRange,
  dataRanges,
  type Engine,
  type EngineSnapshot,
  isStoredFamily,
  type KeyValue,
  type StoredFamily,
  userKey,
} from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import { isKeyInRegion, isStrictlyWithin } from '@flotilla/region';
import { CodedError, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { RegionSnapshot, SnapshotScanOptions } from './command-result.ts';
import type { RegionFlow } from './peer/region-flow.ts';

/** Why a region snapshot refuses a read. */
export type RegionSnapshotErrorCode = 'keyNotInRegion' | 'unknownColumnFamily' | 'snapshotExpired' | 'snapshotClosed';

/** A read outside what a region snapshot holds, or after its end. */
export class RegionSnapshotError extends CodedError<RegionSnapshotErrorCode> {
  override name = 'RegionSnapshotError';
}

/** Limits on the region snapshots of a store. */
export interface RegionSnapshotLimits {
  readonly maxRegionSnapshots: number;
  readonly regionSnapshotMaxAgeMs: number;
}

/**
 * The region snapshots of a store that are open. Each keeps the engine from forgetting what was overwritten since: there
 * are only so many, and one that its reader has forgotten, or reads for too long, ends by itself.
 */
export class RegionSnapshots {
  readonly #engine: Engine;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #limits: RegionSnapshotLimits;
  /** The open snapshots with their expiry times, the oldest first. */
  readonly #open = new Map<EngineRegionSnapshot, number>();
  #timer: TimerHandle | undefined;

  constructor(engine: Engine, runtime: Pick<Runtime, 'clock' | 'timers'>, limits: RegionSnapshotLimits) {
    this.#engine = engine;
    this.#runtime = runtime;
    this.#limits = limits;
  }

  get size(): number {
    return this.#open.size;
  }

  /** The region as it is now, for reads from `startKey` to just before `endKey`; `undefined` when too many are open. */
  open(
    region: metapb.Region,
    flow: RegionFlow,
    startKey?: Uint8Array,
    endKey?: Uint8Array,
  ): RegionSnapshot | undefined {
    const { maxRegionSnapshots, regionSnapshotMaxAgeMs } = this.#limits;
    if (this.#open.size >= maxRegionSnapshots) return undefined;
    const start = startKey !== undefined && isKeyInRegion(startKey, region) ? startKey : region.startKey;
    const end = endKey !== undefined && isStrictlyWithin(endKey, region) ? endKey : region.endKey;
    const data = this.#engine.snapshot(dataRanges(start, end));
    const snapshot = new EngineRegionSnapshot(region, data, flow, () => this.#open.delete(snapshot));
    this.#open.set(snapshot, this.#runtime.clock.monotonicMs() + regionSnapshotMaxAgeMs);
    this.#timer ??= this.#runtime.timers.after(regionSnapshotMaxAgeMs, () => this.#expire());
    return snapshot;
  }

  /** Ends all of them: the engine is about to be closed. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    await Promise.all([...this.#open.keys()].map((snapshot) => snapshot.end('snapshotClosed')));
  }

  #expire(): void {
    this.#timer = undefined;
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const [snapshot, endsAtMs] of [...this.#open]) {
      if (endsAtMs > nowMs) {
        this.#timer = this.#runtime.timers.after(endsAtMs - nowMs, () => this.#expire());
        return;
      }
      void snapshot.end('snapshotExpired');
    }
  }
}

/** One region's part of an engine snapshot. */
class EngineRegionSnapshot implements RegionSnapshot {
  readonly region: metapb.Region;
  readonly #snapshot: EngineSnapshot;
  readonly #flow: RegionFlow;
  readonly #onEnd: () => void;
  #ended: RegionSnapshotErrorCode | undefined;

  constructor(region: metapb.Region, snapshot: EngineSnapshot, flow: RegionFlow, onEnd: () => void) {
    this.region = region;
    this.#snapshot = snapshot;
    this.#flow = flow;
    this.#onEnd = onEnd;
  }

  async get(columnFamily: string, key: Uint8Array): Promise<Uint8Array | undefined> {
    this.#refuse(key);
    const value = await this.#snapshot.get(dataKey(familyOf(columnFamily), key));
    this.#flow.noteRead(key.length + (value?.length ?? 0), 1);
    return value;
  }

  getSync(columnFamily: string, key: Uint8Array): Uint8Array | undefined {
    this.#refuse(key);
    const value = this.#snapshot.getSync(dataKey(familyOf(columnFamily), key));
    if (value !== undefined) this.#flow.noteRead(key.length + value.length, 1);
    return value;
  }

  async scan(
    columnFamily: string,
    start: Uint8Array,
    limit: number,
    maxBytes: number,
    { end, isReverse: reverse }: SnapshotScanOptions = {},
  ): Promise<KeyValue[]> {
    const family = familyOf(columnFamily);
    this.#refuse(start);
    const { endKey } = this.region;
    const isWithin = end !== undefined && (endKey.length === 0 || Buffer.compare(end, endKey) < 0);
    const range = dataRange(family, start, isWithin ? end : endKey);
    const pairs = await this.#snapshot.scan({ start: range.start, end: range.end, limit, maxBytes, reverse });
    const bytes = pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    this.#flow.noteRead(bytes, pairs.length);
    return pairs.map(({ key, value }) => ({ key: userKey(family, key), value }));
  }

  close(): Promise<void> {
    return this.end('snapshotClosed');
  }

  /** Ends it, for a reason that later reads are told; reads under way are finished first. */
  end(reason: RegionSnapshotErrorCode): Promise<void> {
    if (this.#ended !== undefined) return Promise.resolve();
    this.#ended = reason;
    this.#onEnd();
    return this.#snapshot.close();
  }

  #refuse(key: Uint8Array): void {
    if (this.#ended !== undefined) {
      throw new RegionSnapshotError(this.#ended, `the snapshot of region ${this.region.id} has ended`);
    }
    if (isKeyInRegion(key, this.region)) return;
    throw new RegionSnapshotError('keyNotInRegion', `the key is outside region ${this.region.id}`);
  }
}

function familyOf(name: string): StoredFamily {
  const family = name === '' ? 'default' : name;
  if (!isStoredFamily(family)) throw new RegionSnapshotError('unknownColumnFamily', 'there is no such column family');
  return family;
}
