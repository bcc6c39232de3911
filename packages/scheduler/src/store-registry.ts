import { metapb, type schedulerpb } from '@flotilla/protocol';
import type { Clock, Logger, Runtime } from '@flotilla/runtime';
import {
  checkStoreVersion,
  followLineage,
  lineageNumbersPerMs,
  mergeStore,
  olderStoreRefusal,
  refuseTombstone,
  registeredLineage,
  SchedulerError,
  withLaterVersions,
  withSupportedVersions,
} from '@flotilla/scheduler-client';
import { AddressClaims } from './address-claims.ts';
import type { SchedulerConfig } from './config.ts';
import { decodeNumber, decodeStored, encodeNumber, layoutKeys, storeLineageRange, storeRange } from './data-layout.ts';
import type { DurableWriter } from './durable-writer.ts';
import type { StateReader } from './state-storage.ts';

const { Up, Offline, Tombstone } = metapb.StoreState;

/**
 * How long a store has been silent, in words; `silent` before its first heartbeat to this process, until it is `down` by
 * the time since the process began.
 */
export type StoreLiveness = 'up' | 'disconnected' | 'unhealthy' | 'down' | 'silent';

/** A store with the statistics of its last heartbeat. */
export interface StoreView {
  readonly store: metapb.Store;
  readonly stats: schedulerpb.StoreStats | undefined;
  readonly liveness: StoreLiveness;
  /** Since its last heartbeat; undefined before the first to this process. */
  readonly silentMs: number | undefined;
  /** Since this process began to listen. */
  readonly startedMs: number;
  /** How much the free space of its disk has lately changed from one heartbeat to the next. */
  readonly spaceSwingBytes?: number;
}

interface StoreEntry {
  readonly store: metapb.Store;
  readonly stats?: schedulerpb.StoreStats;
  /** Monotonic milliseconds. */
  readonly heardAtMs?: number;
  /** When a heartbeat was last refused because a release before the oldest had sent it. */
  readonly refusedAtMs?: number;
  readonly spaceSwingBytes?: number;
}

/** The scheduler's record of the lineage of a store's data directory. */
interface KnownLineage {
  readonly latest: number;
  /** The number that has been written to disk. */
  readonly written: number;
}

/** How far the written lineage of a store may lag behind, so that a heartbeat costs no write. */
const maxLineageLagMs = 60_000;
/** Each heartbeat multiplies a store's `spaceSwingBytes` by this factor, which gives a half-life of 34 heartbeats. */
const swingDecay = 0.98;

/** The stores of the cluster. Their identities are durable; their statistics are kept only in memory. */
export class StoreRegistry {
  readonly #writer: DurableWriter;
  readonly #clock: Clock;
  readonly #config: SchedulerConfig;
  readonly #stores = new Map<number, StoreEntry>();
  readonly #lineages = new Map<number, KnownLineage>();
  readonly #registeredAtMs = new Map<number, number>();
  readonly #claims: AddressClaims;
  readonly #startedAtMs: number;
  readonly #downAfterMs: () => number;
  readonly #logger: Logger;

  /** `downAfterMs` is read at each use. */
  constructor(
    writer: DurableWriter,
    { clock, logger }: Pick<Runtime, 'clock' | 'logger'>,
    config: SchedulerConfig,
    downAfterMs: () => number,
  ) {
    this.#writer = writer;
    this.#logger = logger;
    this.#clock = clock;
    this.#config = config;
    this.#startedAtMs = clock.monotonicMs();
    this.#downAfterMs = downAfterMs;
    this.#claims = new AddressClaims(clock, config.storeDisconnectedAfterMs);
  }

  async load(reader: StateReader): Promise<void> {
    for await (const pairs of reader.iterate(storeRange)) {
      for (const { value } of pairs) this.remember(decodeStored(metapb.Store, value, 'a store'));
    }
    for await (const pairs of reader.iterate(storeLineageRange)) {
      for (const { key, value } of pairs) {
        const written = decodeNumber(value, "a store's lineage");
        this.#lineages.set(decodeNumber(key.subarray(1), 'the key of a lineage'), { latest: written, written });
      }
    }
  }

  /** Takes in a store that is durable already. */
  remember(store: metapb.Store): void {
    this.#stores.set(store.id, { ...this.#stores.get(store.id), store });
  }

  /**
   * Adds a store or updates its address. `foundId` is what a `StoreFinder` has said of an address that another store has. Calls must not overlap.
   *
   * @throws {SchedulerError} with code `storeTombstone`, `storeOutdated` when the store has lived on in another directory, or
   * `invalidArgument` when it is below the cluster version; as `AddressClaims.judge` does.
   */
  async put(store: metapb.Store, foundId?: number): Promise<void> {
    const known = this.#stores.get(store.id)?.store;
    const merged = { ...mergeStore(known, checkStore(store)), lineage: undefined };
    checkStoreVersion(
      store,
      [...this.#stores.values()].map((entry) => entry.store),
    );
    const holders = this.holdersOfAddress(store);
    for (const { id: storeId } of holders) {
      const heardAtMs = Math.max(
        this.#stores.get(storeId)?.heardAtMs ?? this.#startedAtMs,
        this.#registeredAtMs.get(storeId) ?? this.#startedAtMs,
      );
      this.#claims.judge(store, { storeId, heardAtMs }, foundId);
    }
    const lineage = this.#registerLineage(store);
    this.#registeredAtMs.set(store.id, this.#clock.monotonicMs());
    const displaced = holders.map((holder) => this.#displace(holder, store));
    await this.#writer.write((batch) => {
      for (const changed of [merged, ...displaced]) {
        batch.put(layoutKeys.store(changed.id), metapb.Store.encode(changed));
      }
      if (lineage === 0) batch.delete(layoutKeys.storeLineage(store.id));
      else batch.put(layoutKeys.storeLineage(store.id), encodeNumber(lineage));
    });
    for (const changed of [merged, ...displaced]) this.remember(changed);
  }

  /**
   * Begins to empty a store: from now on it is leaving, and its replicas are moved to others. Calls that change stores must
   * not overlap.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or gone, or when fewer than `maxReplicas`
   * stores would stay: its replicas could go nowhere, and it would be leaving for ever. Also with what `obstacleTo` names.
   */
  async remove(
    storeId: number,
    maxReplicas: number,
    obstacleTo?: (store: metapb.Store) => string | undefined,
  ): Promise<metapb.Store> {
    const store = this.#requirePresent(storeId);
    if (store.state === Offline) return store;
    const staying = [...this.#stores.values()].filter(({ store: { state, id } }) => state === Up && id !== storeId);
    if (staying.length < maxReplicas) {
      const message = `cannot remove store ${storeId}: ${staying.length === 1 ? '1 store' : `${staying.length} stores`} would remain, and regions need ${maxReplicas} replicas; add a node or lower maxReplicas first`;
      throw new SchedulerError('impossible', message);
    }
    const obstacle = obstacleTo?.(store);
    if (obstacle !== undefined) throw new SchedulerError('impossible', `cannot remove store ${storeId}: ${obstacle}`);
    return this.#changeState(store, Offline);
  }

  /**
   * Takes a leaving store back.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or gone.
   */
  async restore(storeId: number): Promise<metapb.Store> {
    return this.#changeState(this.#requirePresent(storeId), Up);
  }

  /**
   * Ends a leaving store for good: it cannot report or register any more.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or in service.
   */
  async bury(storeId: number): Promise<metapb.Store> {
    const store = this.#require(storeId);
    if (store.state === Up) {
      throw new SchedulerError('impossible', `store ${storeId} is in service; remove it first, which empties it`);
    }
    return this.#changeState(store, Tombstone);
  }

  /** Records that a store runs as `flotilla-etcd`. */
  async markAsHoldingAll(storeId: number): Promise<void> {
    const store = this.#requirePresent(storeId);
    await this.#save({ ...store, etcdMember: metapb.EtcdMember.create({ ...store.etcdMember, holdsAllData: true }) });
  }

  /** Brings a store's record up to date with its heartbeat. Calls that change stores must not overlap. */
  async updateRecord(stats: schedulerpb.StoreStats): Promise<void> {
    const updated = this.updatedByHeartbeat(stats);
    if (updated !== undefined) await this.#save(updated);
  }

  /** A store's record with the versions, the labels and the lost address of its heartbeat; `undefined` if the record has them. */
  updatedByHeartbeat(stats: schedulerpb.StoreStats): metapb.Store | undefined {
    const store = this.#require(stats.storeId);
    const raised = withLaterVersions(store, stats);
    const { address = '', labels = store.labels } = stats;
    const regainsAddress =
      store.address === '' && address !== '' && this.holdersOfAddress({ id: store.id, address }).length === 0;
    if (labels === store.labels && !regainsAddress) return raised;
    return { ...(raised ?? store), labels, ...(regainsAddress && { address }) };
  }

  /** The other stores that have a store's address. */
  holdersOfAddress({ address, id }: Pick<metapb.Store, 'address' | 'id'>): metapb.Store[] {
    const stores = address === '' ? [] : [...this.#stores.values()].map(({ store }) => store);
    return stores.filter((store) => store.id !== id && store.address === address && store.state !== Tombstone);
  }

  get(storeId: number): StoreView | undefined {
    const entry = this.#stores.get(storeId);
    return entry === undefined ? undefined : this.#view(entry);
  }

  /** The records by rising id, as clients and stores get them. A store that still runs an older release is listed so, which makes them refuse the cluster. */
  records(): metapb.Store[] {
    const sinceMs = this.#clock.monotonicMs() - this.#config.storeDisconnectedAfterMs;
    return [...this.#stores.values()]
      .map(({ refusedAtMs = sinceMs, store }) => (refusedAtMs > sinceMs ? store : withSupportedVersions(store)))
      .sort((left, right) => left.id - right.id);
  }

  /** Every store by rising id. */
  all(): StoreView[] {
    const entries = [...this.#stores.values()].sort((left, right) => left.store.id - right.store.id);
    return entries.map((entry) => this.#view(entry));
  }

  /** @throws {SchedulerError} with code `storeTombstone`, or `invalidArgument` when the store was never put or is too old. */
  heartbeat(stats: schedulerpb.StoreStats): void {
    const entry = this.#stores.get(stats.storeId);
    if (entry === undefined) {
      throw new SchedulerError('invalidArgument', `stats.storeId: store ${stats.storeId} was never put`);
    }
    refuseTombstone(entry.store);
    const refusal = olderStoreRefusal(stats.storeId, stats);
    if (refusal !== undefined) {
      this.#stores.set(stats.storeId, { ...entry, refusedAtMs: this.#clock.monotonicMs() });
      throw refusal;
    }
    this.#followLineage(stats);
    const change = Math.abs(stats.available - (entry.stats ?? stats).available);
    const spaceSwingBytes = Math.max(change, (entry.spaceSwingBytes ?? 0) * swingDecay);
    this.#stores.set(stats.storeId, {
      store: entry.store,
      stats,
      heardAtMs: this.#clock.monotonicMs(),
      spaceSwingBytes,
    });
  }

  #require(storeId: number): metapb.Store {
    const store = this.#stores.get(storeId)?.store;
    if (store === undefined) throw new SchedulerError('impossible', `there is no store ${storeId}`);
    return store;
  }

  #requirePresent(storeId: number): metapb.Store {
    const store = this.#require(storeId);
    if (store.state !== Tombstone) return store;
    throw new SchedulerError('impossible', `store ${storeId} was removed from the cluster for good`);
  }

  async #changeState(store: metapb.Store, state: metapb.StoreState): Promise<metapb.Store> {
    return store.state === state ? store : this.#save({ ...store, state });
  }

  async #save(store: metapb.Store): Promise<metapb.Store> {
    await this.#writer.write((batch) => batch.put(layoutKeys.store(store.id), metapb.Store.encode(store)));
    this.remember(store);
    return store;
  }

  /** Remembers a store's lineage at once, so that of two processes that register together only one is let in. */
  #registerLineage(store: metapb.Store): number {
    const known = this.#lineages.get(store.id)?.latest ?? 0;
    const latest = this.#orSay(store.id, () => registeredLineage(known, store));
    this.#lineages.set(store.id, { latest, written: latest });
    return latest;
  }

  #followLineage({ storeId, lineage }: schedulerpb.StoreStats): void {
    const known = this.#lineages.get(storeId) ?? { latest: 0, written: 0 };
    const follow = () => followLineage(known.latest, storeId, lineage);
    // A heartbeat that a later one has overtaken is refused too, but says nothing of a copy. Its store no longer waits for the answer.
    const isOvertaken = lineage !== undefined && lineage.latest < known.latest;
    const latest = isOvertaken ? follow() : this.#orSay(storeId, follow);
    const isDue = latest - known.written > maxLineageLagMs * lineageNumbersPerMs;
    this.#lineages.set(storeId, { latest, written: isDue ? latest : known.written });
    if (!isDue) return;
    // A write that fails is reported by the writer, which accepts nothing after it.
    this.#writer.write((batch) => batch.put(layoutKeys.storeLineage(storeId), encodeNumber(latest))).catch(() => {});
  }

  #orSay(storeId: number, follow: () => number): number {
    try {
      return follow();
    } catch (error) {
      this.#logger.warn('a process was refused as a store', { storeId, reason: (error as Error).message });
      throw error;
    }
  }

  #displace(holder: metapb.Store, { address, id }: metapb.Store): metapb.Store {
    this.#logger.warn('a store has shown up at the address of another', { address, storeId: id, before: holder.id });
    return { ...holder, address: '' };
  }

  #view({ store, stats, heardAtMs, spaceSwingBytes = 0 }: StoreEntry): StoreView {
    const nowMs = this.#clock.monotonicMs();
    const startedMs = nowMs - this.#startedAtMs;
    const silentMs = heardAtMs === undefined ? undefined : nowMs - heardAtMs;
    return { store, stats, liveness: this.#liveness(silentMs, startedMs), silentMs, startedMs, spaceSwingBytes };
  }

  #liveness(silentMs: number | undefined, startedMs: number): StoreLiveness {
    if (silentMs === undefined) return startedMs >= this.#downAfterMs() ? 'down' : 'silent';
    if (silentMs >= this.#downAfterMs()) return 'down';
    if (silentMs > this.#config.storeUnhealthyAfterMs) return 'unhealthy';
    return silentMs > this.#config.storeDisconnectedAfterMs ? 'disconnected' : 'up';
  }
}

/** @throws {SchedulerError} with code `invalidArgument` when the store has no id. */
export function checkStore(store: metapb.Store): metapb.Store {
  if (!Number.isSafeInteger(store.id) || store.id < 1) {
    throw new SchedulerError('invalidArgument', `store.id is ${store.id}; it must be at least 1`);
  }
  return store;
}
