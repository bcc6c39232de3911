import type { metapb } from '@flotilla/protocol';
import { confStateOf } from '../conf-state.ts';

/** Whether two hashes are the same. */
export function isSameHash(left: Uint8Array, right: Uint8Array): boolean {
  return Buffer.compare(left, right) === 0;
}

/**
 * The hash that a majority of the region's voters share, of the hashes by peer id. Learners do not count. While members change, it takes
 * a majority of the old voters and one of the new, as a commit does.
 */
export function majorityHash(region: metapb.Region, hashes: ReadonlyMap<number, Uint8Array>): Uint8Array | undefined {
  const { voters, votersOutgoing } = confStateOf(region);
  const groups = votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
  return [...hashes.values()].find((hash) => {
    const shares = (peerId: number): boolean => {
      const theirs = hashes.get(peerId);
      return theirs !== undefined && isSameHash(theirs, hash);
    };
    return groups.every((group) => group.filter(shares).length > group.length / 2);
  });
}

/** Whether every voter's hash is known, so that no further hash can make a majority. */
export function haveAllVoted(region: metapb.Region, hashes: ReadonlyMap<number, Uint8Array>): boolean {
  const { voters, votersOutgoing } = confStateOf(region);
  return [...voters, ...votersOutgoing].every((peerId) => hashes.has(peerId));
}
