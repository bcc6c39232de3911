import type { metapb } from '@flotilla/protocol';
import { epochNotMatch, failed, outcomeUnknown, regionNotFound, serverIsBusy } from '../region-error.ts';
import { abandonSplit } from '../split/split-check.ts';
import type { AppliedReplica } from './replica.ts';
import { abandonInstall } from './snapshot-installer.ts';

/** The end of one replica, whether it is removed, merged or closed. Invariant: a replica ends once, and all that waits for it is answered. */
export class PeerDestruction {
  readonly #peer: AppliedReplica;
  #isDestroying = false;
  #isMerged = false;

  constructor(peer: AppliedReplica) {
    this.#peer = peer;
  }

  /** Whether the peer is to go: it takes part in nothing any more. */
  get isDestroying(): boolean {
    return this.#isDestroying;
  }

  /** Whether the region has become part of its neighbour, which has the data. */
  get isMerged(): boolean {
    return this.#isMerged;
  }

  /**
   * Starts destroying this peer: the tombstone first, then the log, then the data. `finalEpoch` is the epoch in which
   * it is a member no more, when it learned that from others.
   */
  destroy(reason: string, finalEpoch?: metapb.RegionEpoch): void {
    if (this.#isDestroying) return;
    const peer = this.#peer;
    this.#isDestroying = true;
    peer.logger.info('destroying the peer', { reason });
    for (const read of peer.reads.drain()) read.reply(failed(regionNotFound(peer.regionId)));
    peer.writes.refuse(regionNotFound(peer.regionId));
    for (const { reply } of peer.proposals.drain()) reply(failed(outcomeUnknown('the peer was destroyed')));
    abandonSplit(peer);
    peer.outstanding.abandon();
    if (peer.context.regions.getById(peer.regionId) !== undefined) peer.context.regions.delete(peer.regionId);
    // Until its deletion is queued, nothing may put other data there.
    if (peer.isInitialized) peer.context.reservedRegions.set(peer.regionId, peer.region);
    else peer.context.reservedRegions.delete(peer.regionId);
    abandonInstall(peer);
    peer.context.apply({
      type: 'destroy',
      regionId: peer.regionId,
      peerId: peer.meta.id,
      region: this.#tombstoneRegion(),
      finalEpoch,
    });
  }

  /** Ends this peer, whose region has become part of `merged`: the tombstone is written, the data stay. */
  endMerged(merged: metapb.Region): void {
    if (this.#isDestroying) return;
    const peer = this.#peer;
    this.#isDestroying = true;
    this.#isMerged = true;
    peer.logger.info('the region has become part of its neighbour', { neighbourId: merged.id });
    for (const read of peer.reads.drain()) read.reply(failed(epochNotMatch([merged])));
    for (const { reply } of peer.proposals.drain()) reply(failed(outcomeUnknown('the region was merged')));
    abandonSplit(peer);
    abandonInstall(peer);
    peer.context.regions.delete(peer.regionId);
    this.destroyLog();
  }

  /** Answers everything that waits, because the store closes or has failed. */
  abandon(reason: string): void {
    const peer = this.#peer;
    for (const read of peer.reads.drain()) read.reply(failed(serverIsBusy(reason)));
    peer.writes.refuse(serverIsBusy(reason));
    for (const { reply } of peer.proposals.drain()) reply(failed(outcomeUnknown(reason)));
    abandonSplit(peer, reason);
    peer.outstanding.abandon();
  }

  /** The tombstone is written. */
  destroyLog(): void {
    const peer = this.#peer;
    // The apply worker has forgotten the region, and does not answer for entries that reached it afterwards.
    peer.outstanding.end();
    const effect = { type: 'logDestroyed', peerId: peer.meta.id } as const;
    peer.context.logWriter.add({ regionId: peer.regionId, message: effect }, true, (batch) =>
      peer.storage.destroy(batch),
    );
  }

  /** A peer that never knew its region leaves its own id behind, so that no message brings it back. */
  #tombstoneRegion(): metapb.Region {
    const peer = this.#peer;
    return peer.isInitialized ? peer.region : { ...peer.region, peers: [peer.meta] };
  }
}
