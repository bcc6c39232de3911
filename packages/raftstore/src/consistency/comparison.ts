import { flotillapb, type metapb } from '@flotilla/protocol';
import { haveAllVoted, isSameHash, majorityHash } from './majority.ts';

const { RegionHashState } = flotillapb;

/** What a comparison says of the replica on this store. */
export type Verdict =
  /** A majority of the voters have its hash. */
  | { readonly type: 'confirmed'; readonly expected: Uint8Array }
  /** A majority of the voters share another hash. */
  | { readonly type: 'outvoted'; readonly expected: Uint8Array }
  /** Another replica differs, and no hash has a majority. */
  | { readonly type: 'undecided' }
  /** No replica is known to differ, and too few have told their hashes. */
  | { readonly type: 'unconfirmed' };

/** The hashes of a region's replicas at one entry of its log, as far as the replica on this store has heard them. */
export class Comparison {
  /** The region as it was at the entry. Its voters decide, and its range is what they decide about. */
  readonly region: metapb.Region;
  readonly peer: metapb.Peer;
  readonly index: number;
  /** By peer id, this replica's own included. */
  readonly hashes = new Map<number, Uint8Array>();
  /** The hash that a `VerifyHash` entry has brought. It is no vote, since the entry does not say whose hash it is. */
  leaderHash: Uint8Array | undefined;
  isComputing = true;
  /** Resolves when this replica's hash has been computed, or cannot be. */
  computed: Promise<void> = Promise.resolve();
  /** The ticks for which missing hashes are still asked for. */
  ticksToWait = 0;
  /** The last verdict that was acted on. A hash that comes late may turn `undecided` and `unconfirmed` into another. */
  verdict: Verdict | undefined;
  /** Whether the store's owner has been told that this replica differs. */
  isReported = false;

  constructor(region: metapb.Region, peer: metapb.Peer, index: number) {
    this.region = region;
    this.peer = peer;
    this.index = index;
  }

  get ownHash(): Uint8Array | undefined {
    return this.hashes.get(this.peer.id);
  }

  /** The members whose hashes are missing. */
  get silentMembers(): metapb.Peer[] {
    return this.region.peers.filter(({ id }) => !this.hashes.has(id));
  }

  /** Whether both hashes are known and are not the same. */
  differsFrom(hash: Uint8Array | undefined): boolean {
    const { ownHash } = this;
    return hash !== undefined && ownHash !== undefined && !isSameHash(hash, ownHash);
  }

  /** What the hashes say now; `undefined` while more of them are worth waiting for. */
  judge(): Verdict | undefined {
    const expected = majorityHash(this.region, this.hashes);
    if (expected !== undefined) return { type: this.differsFrom(expected) ? 'outvoted' : 'confirmed', expected };
    if (this.ticksToWait > 0 && !haveAllVoted(this.region, this.hashes)) return undefined;
    const differs = [...this.hashes.values(), this.leaderHash].some((hash) => this.differsFrom(hash));
    return { type: differs ? 'undecided' : 'unconfirmed' };
  }

  /** The comparison as `RaftStore.regionHash` tells it. */
  describe(): flotillapb.RegionHash {
    const { index, ownHash, peer, region } = this;
    return { regionId: region.id, peer, index, hash: ownHash ?? new Uint8Array(0), state: this.#state };
  }

  /** The region, the entry and each store's hash, for a line of the log. */
  logFields(): Record<string, unknown> {
    const { hashes, index, leaderHash, peer, region } = this;
    const text = (hash: Uint8Array | undefined): string => (hash ? Buffer.from(hash).toString('hex', 0, 8) : 'unknown');
    const byStore = region.peers.map(({ id, storeId }) => `store ${storeId}: ${text(hashes.get(id))}`);
    if (leaderHash !== undefined) byStore.push(`leader: ${text(leaderHash)}`);
    return { regionId: region.id, peerId: peer.id, index, hashes: byStore.join(', ') };
  }

  get #state(): flotillapb.RegionHashState {
    if (this.isComputing) return RegionHashState.Computing;
    if (this.ownHash === undefined) return RegionHashState.Failed;
    const type = this.verdict?.type;
    if (type === 'confirmed') return RegionHashState.Matched;
    if (type === 'outvoted') return RegionHashState.Mismatched;
    if (type === undefined || this.leaderHash === undefined) return RegionHashState.Computed;
    return type === 'undecided' ? RegionHashState.Mismatched : RegionHashState.Matched;
  }
}
