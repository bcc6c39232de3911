import type { errorpb } from '@flotilla/protocol';
import { isBusyBy } from '@flotilla/protocol';
import { type CachedRegion, firstChoice, type RegionCache } from './region-cache.ts';

/**
 * The consequence of a region's refusal for the call.
 *
 * - `retryNow`: we have just learned better; the request took no effect.
 * - `retryLater`: something has to pass first; the request took no effect.
 * - `invalid`: no retry helps; the request took no effect.
 * - `unknown`: the request may have taken effect.
 */
export type RefusalAdvice = 'retryNow' | 'retryLater' | 'invalid' | 'unknown';

/** Brings the cache up to date with what a region's refusal tells, and says how to go on. */
export function learnFromRefusal(
  error: errorpb.Error,
  asked: CachedRegion,
  cache: RegionCache,
  doubtStore: (storeId: number) => void,
): RefusalAdvice {
  const { region } = asked;
  const peer = firstChoice(asked);
  // The region stays in the cache: its other peers may serve it while the scheduler cannot be asked.
  const tryAnotherPeer = (): RefusalAdvice => {
    if (peer !== undefined) cache.avoid(region.id, peer);
    return 'retryLater';
  };
  if (error.outcomeUnknown !== undefined) return 'unknown';
  if (error.raftEntryTooLarge !== undefined) return 'invalid';
  if (error.invalidRequest !== undefined) {
    // The peer that we asked has been replaced by another on the same store: our picture of the region is out of date.
    return error.invalidRequest.field === 'header.peer' ? tryAnotherPeer() : 'invalid';
  }
  if (error.notLeader !== undefined) {
    const { leader } = error.notLeader;
    if (leader !== undefined && leader.id !== peer?.id) {
      cache.setLeader(region.id, leader);
      return 'retryNow';
    }
    return tryAnotherPeer();
  }
  if (error.epochNotMatch !== undefined) {
    const { currentRegions } = error.epochNotMatch;
    let isNews = false;
    for (const current of currentRegions) {
      // The peer that answered leads at least one of them, or its successor soon tells who does.
      const leader = current.peers.find(({ storeId }) => storeId === peer?.storeId);
      if (cache.insert(current, leader)) isNews = true;
    }
    // A store that is behind us tells of regions older than ours: asking again at once would only spin.
    const isBehind = cache.find(region.startKey)?.region === region;
    if (isNews && !isBehind) return 'retryNow';
    if (currentRegions.length === 0) cache.delete(region.id);
    return 'retryLater';
  }
  if (error.keyNotInRegion !== undefined) {
    cache.delete(region.id);
    return 'retryLater';
  }
  if (error.regionNotFound !== undefined) return tryAnotherPeer();
  if (error.storeNotMatch !== undefined) {
    if (peer !== undefined) doubtStore(peer.storeId);
    return tryAnotherPeer();
  }
  // `staleCommand`, `serverIsBusy`, and whatever a newer store may add: refusals, by the contract, take no effect.
  return error.staleCommand !== undefined || error.serverIsBusy !== undefined ? 'retryLater' : 'unknown';
}

/** A few words on a refusal, without keys. */
export function describeRefusal(error: errorpb.Error, regionId: number): string {
  const kinds = Object.entries(error)
    .filter(([field, value]) => field !== 'message' && value !== undefined)
    .map(([field]) => field);
  const reason = (error.serverIsBusy ?? error.regionNotFound ?? error.outcomeUnknown)?.reason ?? '';
  const kind = kinds.join(', ') || 'an error without a kind';
  const advice = isBusyBy(error, 'diskFull') ? fullDiskAdvice : '';
  return `region ${regionId} answered ${kind}${reason === '' ? '' : `: ${reason}`}${advice}`;
}

const fullDiskAdvice =
  '; delete keys, remove other files or enlarge the disk, and writes resume by themselves. A disk that refuses deletes too needs some room first';

/** Whether the store has as many subscriptions as it takes. Other stores of the region may have room. */
export function hasNoMoreSubscriptions(error: errorpb.Error): boolean {
  return isBusyBy(error, 'tooManySubscriptions');
}
