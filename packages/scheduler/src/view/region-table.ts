import { compareKeys, RegionTree } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { countedBytes } from './region-size.ts';
import type { RegionView } from './region-view.ts';

/** A store's region counts and sizes, according to the reports of the regions' leaders. */
export interface StoreHoldings {
  readonly regionCount: number;
  readonly leaderCount: number;
  /** Regions whose leader is known. */
  readonly reportedCount: number;
  /** Regions whose peer on the store lags. */
  readonly pendingCount: number;
  readonly regionBytes: number;
  readonly leaderBytes: number;
}

/** A store's role in a region. */
type Role = 'leads' | 'follows';

/** Regions of one store that one call of `sample` looks at. */
const mostSampled = 2048;

/** The holdings of a store without known regions. */
const nothing: StoreHoldings = {
  regionCount: 0,
  leaderCount: 0,
  reportedCount: 0,
  pendingCount: 0,
  regionBytes: 0,
  leaderBytes: 0,
};

/**
 * The regions of the cluster by range, by id and by store.
 *
 * A store's regions stand in plain lists to draw from at random, which cost eight bytes a peer. A region that has left a
 * store stays in its list until the list is twice as long as it should be; whoever draws checks.
 */
export class RegionTable {
  readonly #tree = new RegionTree<RegionView>();
  readonly #stores = new Map<number, StoreRegions>();
  #bytes = 0;
  #reported = 0;

  /** Regions known. */
  get size(): number {
    return this.#tree.size;
  }

  /** Regions whose leader is known. */
  get reportedCount(): number {
    return this.#reported;
  }

  /** The mean size of a region, in bytes. */
  get averageBytes(): number {
    return this.#tree.size === 0 ? 0 : this.#bytes / this.#tree.size;
  }

  getById(regionId: number): RegionView | undefined {
    return this.#tree.getById(regionId);
  }

  find(key: Uint8Array): RegionView | undefined {
    return this.#tree.find(key);
  }

  /** The bytes that a neighbour already keeps for a border of a region. */
  borderAt(key: Uint8Array): Uint8Array | undefined {
    return this.#tree.borderAt(key);
  }

  findPrevious(key: Uint8Array): RegionView | undefined {
    return this.#tree.findPrevious(key);
  }

  scan(startKey: Uint8Array, endKey: Uint8Array, limit: number): RegionView[] {
    return this.#tree.scan(startKey, endKey, limit);
  }

  overlapping(startKey: Uint8Array, endKey: Uint8Array): RegionView[] {
    return this.#tree.overlapping(startKey, endKey);
  }

  /** Every region in key order. */
  entries(): IterableIterator<RegionView> {
    return this.#tree.entries();
  }

  /** The regions that touch this one: the one before and the one after it. */
  neighbours({ region }: RegionView): [RegionView | undefined, RegionView | undefined] {
    const next = region.endKey.length === 0 ? undefined : this.#tree.find(region.endKey);
    const touches = next !== undefined && compareKeys(next.region.startKey, region.endKey) === 0;
    return [this.#tree.findPrevious(region.startKey), touches ? next : undefined];
  }

  /** Puts a region in the place of whatever it overlaps; returns what was displaced, its own earlier state included. */
  replace(view: RegionView): RegionView[] {
    const displaced = this.#tree.replace(view);
    for (const old of displaced) this.#count(old, -1);
    this.#count(view, 1);
    for (const peer of view.region.peers) this.#regionsOf(peer.storeId).add(view);
    return displaced;
  }

  /** Replaces the view of a region whose id, range and peers are unchanged. */
  update(view: RegionView): void {
    const old = this.#tree.getById(view.region.id);
    this.#tree.update(view);
    if (old !== undefined) this.#count(old, -1);
    this.#count(view, 1);
    if (old?.leader?.storeId === view.leader?.storeId) return;
    for (const peer of [old?.leader, view.leader]) {
      if (peer !== undefined) this.#regionsOf(peer.storeId).add(view);
    }
  }

  delete(regionId: number): RegionView | undefined {
    const old = this.#tree.delete(regionId);
    if (old !== undefined) this.#count(old, -1);
    return old;
  }

  /** A store's region counts and sizes. */
  holdingsOf(storeId: number): StoreHoldings {
    return this.#stores.get(storeId) ?? nothing;
  }

  /** Regions that a store leads, or follows, from a random one on; not all of them where there are very many. */
  *sample(storeId: number, role: Role, random: Random): IterableIterator<RegionView> {
    const ids = this.#stores.get(storeId)?.lists[role] ?? [];
    if (ids.length === 0) return;
    const start = random.integer(0, ids.length);
    for (let step = 0; step < Math.min(ids.length, mostSampled); step += 1) {
      const view = this.#tree.getById(ids[(start + step) % ids.length] as number);
      if (view !== undefined && isRoleOn(view, storeId, role)) yield view;
    }
  }

  /** Regions whose peer on the store lags. */
  *pendingOn(storeId: number): IterableIterator<RegionView> {
    for (const regionId of this.#stores.get(storeId)?.pending ?? []) {
      const view = this.#tree.getById(regionId);
      if (view !== undefined) yield view;
    }
  }

  #count(view: RegionView, by: 1 | -1): void {
    const bytes = countedBytes(view) * by;
    this.#bytes += bytes;
    if (view.leader !== undefined) this.#reported += by;
    for (const peer of view.region.peers) {
      const regions = this.#regionsOf(peer.storeId);
      regions.regionCount += by;
      regions.regionBytes += bytes;
      if (view.leader !== undefined) regions.reportedCount += by;
      if (peer.id !== view.leader?.id) continue;
      regions.leaderCount += by;
      regions.leaderBytes += bytes;
    }
    for (const peer of view.pendingPeers) {
      const { pending } = this.#regionsOf(peer.storeId);
      if (by === 1) pending.add(view.region.id);
      else pending.delete(view.region.id);
    }
  }

  #regionsOf(storeId: number): StoreRegions {
    return this.#stores.getOrInsertComputed(storeId, () => new StoreRegions(storeId, this));
  }
}

/** The regions of one store. */
class StoreRegions implements StoreHoldings {
  regionCount = 0;
  leaderCount = 0;
  reportedCount = 0;
  regionBytes = 0;
  leaderBytes = 0;
  readonly pending = new Set<number>();
  /** Region ids by the store's role in them. The lists may contain outdated and duplicate ids. */
  readonly lists: Record<Role, number[]> = { leads: [], follows: [] };
  readonly #storeId: number;
  readonly #table: RegionTable;

  constructor(storeId: number, table: RegionTable) {
    this.#storeId = storeId;
    this.#table = table;
  }

  get pendingCount(): number {
    return this.pending.size;
  }

  add(view: RegionView): void {
    const role = isRoleOn(view, this.#storeId, 'leads') ? 'leads' : 'follows';
    const list = this.lists[role];
    list.push(view.region.id);
    const count = role === 'leads' ? this.leaderCount : this.regionCount - this.leaderCount;
    if (list.length > 2 * count + 64) this.lists[role] = this.#current(role);
  }

  #current(role: Role): number[] {
    return [...new Set(this.lists[role])].filter((regionId) => {
      const view = this.#table.getById(regionId);
      return view !== undefined && isRoleOn(view, this.#storeId, role);
    });
  }
}

function isRoleOn({ region, leader }: RegionView, storeId: number, role: Role): boolean {
  if (role === 'leads') return leader?.storeId === storeId;
  return leader?.storeId !== storeId && region.peers.some((peer) => peer.storeId === storeId);
}
