import { metapb } from '@flotilla/protocol';
import { epochOf, isEpochStale, isSameEpoch, RegionTree } from '@flotilla/region';
import { withOwnBytes } from '@flotilla/runtime';

/** A region as the client knows it. */
export interface CachedRegion {
  readonly region: metapb.Region;
  /** The peer to ask; `undefined` while none is known to lead. */
  readonly leader: metapb.Peer | undefined;
}

/**
 * The regions and leaders that the client knows. They are hints, which the stores check by the epoch in each request.
 *
 * Invariant: no two regions overlap; a region is never replaced by what it was before.
 */
export class RegionCache {
  readonly #tree = new RegionTree<CachedRegion>();
  readonly #capacity: number;
  readonly #onDoubt: (region: metapb.Region) => void;

  /**
   * A cache of up to `capacity` regions, at least 1; when there would be more, it starts afresh. `onDoubt` is called with a region whose
   * list of peers may be out of date.
   */
  constructor(capacity: number, onDoubt: (region: metapb.Region) => void = () => {}) {
    this.#capacity = capacity;
    this.#onDoubt = onDoubt;
  }

  get size(): number {
    return this.#tree.size;
  }

  /** The region whose range holds `key`. */
  find(key: Uint8Array): CachedRegion | undefined {
    return this.#tree.find(key);
  }

  /**
   * Puts a region in the place of all that it overlaps. A region that is older than the known one, or than one in its range, changes
   * nothing; of a region that is known as it is, only the leader is renewed. Returns whether the region is in the cache now.
   */
  insert(region: metapb.Region, leader: metapb.Peer | undefined): boolean {
    const epoch = epochOf(region);
    const known = this.#tree.getById(region.id);
    if (known !== undefined) {
      const knownEpoch = epochOf(known.region);
      if (isEpochStale(epoch, knownEpoch)) return false;
      if (isSameEpoch(epoch, knownEpoch)) {
        if (leader !== undefined) this.#tree.update({ region: known.region, leader });
        return true;
      }
    }
    const overlapping = this.#tree.overlapping(region.startKey, region.endKey);
    if (overlapping.some((other) => epochOf(other.region).version > epoch.version)) return false;
    if (known === undefined && this.#tree.size - overlapping.length >= this.#capacity) this.clear();
    this.#tree.replace({ region: withOwnBytes(region), leader });
    return true;
  }

  /** As `insert`, but a region that is known as it is keeps its leader: the scheduler hears of an election later than the stores tell of it. */
  refresh(region: metapb.Region, leader: metapb.Peer | undefined): void {
    const known = this.#tree.getById(region.id);
    if (known === undefined || !isSameEpoch(epochOf(region), epochOf(known.region))) this.insert(region, leader);
  }

  /** Notes the leader of a region. A leader that is not among the known peers is asked all the same, and puts the region in doubt. */
  setLeader(regionId: number, leader: metapb.Peer): void {
    const known = this.#tree.getById(regionId);
    if (known === undefined) return;
    this.#tree.update({ region: known.region, leader });
    if (!known.region.peers.some(({ id }) => id === leader.id)) this.#onDoubt(known.region);
  }

  /** Notes that `peer` could not be reached or does not lead: the next voter is asked instead, and the region is in doubt. */
  avoid(regionId: number, peer: metapb.Peer): void {
    const known = this.#tree.getById(regionId);
    if (known === undefined) return;
    if (firstChoice(known)?.id === peer.id) {
      const voters = votersOf(known.region);
      const position = voters.findIndex(({ id }) => id === peer.id);
      this.#tree.update({ region: known.region, leader: voters[(position + 1) % voters.length] });
    }
    this.#onDoubt(known.region);
  }

  /** Notes that a region's list of peers may be out of date. */
  doubt(region: metapb.Region): void {
    this.#onDoubt(region);
  }

  delete(regionId: number): void {
    this.#tree.delete(regionId);
  }

  clear(): void {
    for (const { region } of [...this.#tree.entries()]) this.#tree.delete(region.id);
  }
}

/** The peer to ask first: the leader, else the first voter. */
export function firstChoice({ region, leader }: CachedRegion): metapb.Peer | undefined {
  return leader ?? votersOf(region)[0];
}

function votersOf(region: metapb.Region): metapb.Peer[] {
  return region.peers.filter(({ role }) => role === metapb.PeerRole.Voter);
}
