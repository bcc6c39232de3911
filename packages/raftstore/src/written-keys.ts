import { raft_cmdpb } from '@flotilla/protocol';
import { initialIndex } from './initial-state.ts';
import type { PeerStorage } from './peer/peer-storage.ts';

/** An entry of a region's log. */
export interface LogPlace {
  readonly regionId: number;
  readonly index: number;
}

/** `keysWrittenSince` for the peers of one store. */
export type KeysWrittenSince = (regionId: number, since: LogPlace, maxBytes: number) => Uint8Array[] | undefined;

type Peers = { get(regionId: number): { readonly storage: PeerStorage; readonly isDestroying: boolean } | undefined };

/**
 * The keys that were put into a region after an entry of its own log, or of the log of the region from which it was split. The result may
 * have keys twice, keys of other regions, and keys of commands that took no effect.
 *
 * Returns `undefined` where the store's logs do not tell: they were compacted, have more than `maxBytes` since, or hold a merge, whose other
 * region had a log of its own.
 */
export function keysWrittenSince(
  peers: Peers,
  regionId: number,
  since: LogPlace,
  maxBytes: number,
): Uint8Array[] | undefined {
  const places = since.regionId === regionId ? [since] : [since, { regionId, index: initialIndex }];
  const keys: Uint8Array[] = [];
  let isRelated = since.regionId === regionId;
  let room = maxBytes;
  for (const place of places) {
    const peer = peers.get(place.regionId);
    if (peer === undefined || peer.isDestroying) return undefined;
    const lastIndex = peer.storage.lastIndex();
    const entries = peer.storage.entries(place.index + 1, lastIndex + 1, room);
    if (typeof entries === 'string' || place.index + entries.length !== lastIndex) return undefined;
    for (const { data, type } of entries) {
      room -= data.length;
      if (type !== 'normal' || data.length === 0) continue;
      const { adminRequest: admin, requests } = raft_cmdpb.RaftCmdRequest.decode(data);
      if (admin?.commitMerge !== undefined) return undefined;
      const splits = admin?.batchSplit?.requests ?? [admin?.split];
      isRelated ||= splits.some((split) => split?.newRegionId === regionId);
      for (const { put } of requests) if (put !== undefined) keys.push(put.key);
    }
  }
  return isRelated ? keys : undefined;
}
