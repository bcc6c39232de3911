import type { metapb } from '@flotilla/protocol';
import { compareKeys, endsAfter, findPeerOnStore, type KeyRange, overlap } from '@flotilla/region';

/** Stands for the store of a leader whose hash came through the log, which does not say who proposed an entry. */
export const unknownStore = 0;

interface Dispute extends KeyRange {
  /** The store that has other data for the range. */
  readonly storeId: number;
}

/**
 * The key ranges in which this store's data differ from another store's, with no majority that has confirmed them. They are kept by range
 * and not by region, so that a dispute follows the data through splits and merges.
 */
export class Disputes {
  #disputes: readonly Dispute[] = [];

  add({ startKey, endKey }: KeyRange, storeId: number): void {
    this.end({ startKey, endKey }, storeId);
    this.#disputes = [...this.#disputes, { startKey, endKey, storeId }];
  }

  /** Ends the disputes within a range: those with one store, or all. */
  end(range: KeyRange, storeId?: number): void {
    if (this.#disputes.length === 0) return;
    this.#disputes = this.#disputes.flatMap((dispute) =>
      (storeId ?? dispute.storeId) === dispute.storeId && overlap(dispute, range) ? without(dispute, range) : [dispute],
    );
  }

  /** Whether a member of the region disputes a part of its data. Removing that member is how an operator decides a dispute. */
  concern(region: metapb.Region): boolean {
    const isMember = (storeId: number): boolean =>
      storeId === unknownStore ? region.peers.length > 1 : findPeerOnStore(region, storeId) !== undefined;
    return this.#disputes.some((dispute) => overlap(dispute, region) && isMember(dispute.storeId));
  }
}

function without(dispute: Dispute, { startKey, endKey }: KeyRange): Dispute[] {
  const rest: Dispute[] = [];
  if (compareKeys(dispute.startKey, startKey) < 0) rest.push({ ...dispute, endKey: startKey });
  if (endKey.length > 0 && endsAfter(dispute, endKey)) rest.push({ ...dispute, startKey: endKey });
  return rest;
}
