// The replicas of a machine may differ in what they can serve, since each node has its own program. They tell each other, and the fittest leads.
import { raft_serverpb } from '@flotilla/protocol';
import type { Replica } from './replica.ts';

/** Sends the note of the replica's machine to the other members, if that is due. Called at each tick. */
export function sendNote({ context, meta, region, regionId }: Replica): void {
  const machine = context.machines.get(regionId);
  const note = machine?.note;
  if (note === undefined || machine?.memberNotes.tick(context.config.electionTicks) !== true) return;
  const extra = raft_serverpb.ExtraMessage.create({ machineNote: note });
  const { regionEpoch } = region;
  for (const toPeer of region.peers) {
    if (toPeer.id === meta.id) continue;
    context.send(raft_serverpb.RaftMessage.create({ regionId, fromPeer: meta, toPeer, regionEpoch, extra }));
  }
}

/** Above 0 if a member is known to serve the region's machine better than this replica, and below 0 if worse. */
export function compareFitness(peer: Replica, memberId: number): number {
  const storeId = peer.findPeer(memberId)?.storeId;
  return storeId === undefined ? 0 : (peer.context.machines.get(peer.regionId)?.compareFitness(storeId) ?? 0);
}

/** The latest note of each other member, by its store. */
export function memberNotesOf({ context, region }: Replica): Map<number, Uint8Array | undefined> {
  const notes = context.machines.get(region.id)?.memberNotes;
  const others = region.peers.filter(({ storeId }) => storeId !== context.storeId);
  return new Map(others.map(({ storeId }) => [storeId, notes?.of(storeId)]));
}
