import { type flotillapb, raft_serverpb } from '@flotilla/protocol';

/** What is wrong with a disk, as the rest of a sentence about its node. */
export function diskTroubleClause({ hasQuickerPeers }: flotillapb.DiskTrouble): string {
  return hasQuickerPeers ? "has a disk that hangs or is far slower than the others'" : 'has a disk that hangs';
}

/** A store's trouble with its disk, for people: what is wrong, and the next step. */
export function describeDiskTrouble(
  { address, id }: { readonly address: string; readonly id: number },
  trouble: flotillapb.DiskTrouble,
): { readonly what: string; readonly todo: string } {
  const { hasQuickerPeers, part, waitMs } = trouble;
  const files = part === raft_serverpb.DiskPart.Log ? 'its raft log' : 'its databases';
  const wait =
    waitMs === 0
      ? 'The disk is quick again, and is still being watched.'
      : `It has waited ${(waitMs / 1_000).toFixed(1)} s for ${files}.`;
  const effect = hasQuickerPeers
    ? 'The store hands over what it leads, and returns by itself when the disk is well.'
    : 'No other store has shown a quicker disk, so the store keeps what it leads.';
  return {
    what: `Store ${id} at ${address.replace(/\p{Cc}/gu, '?')} ${diskTroubleClause(trouble)}`,
    todo: `${wait} ${effect} Check the disk and the kernel's log.`,
  };
}
