import { epochOf } from '@flotilla/region';
import { possibleStarts } from '../merge/possible-starts.ts';
import type { AskCause } from './leader-watch.ts';
import type { Replica } from './replica.ts';

/** Asks the scheduler whether the peer is still a member, unless the peer hears from a leader or has asked a moment ago. */
export function askWhetherMember(peer: Replica): void {
  if (!hasLeader(peer) && peer.leaderWatch.mayAsk) ask(peer, 'noLeader');
}

/**
 * Handles a statement that the peer is no member. Asks the scheduler, even if the peer hears from a leader, and repeats
 * that a few times: a removed member may learn of its removal before the scheduler does.
 */
export function doubtMembership(peer: Replica): void {
  peer.leaderWatch.doubt();
  if (peer.leaderWatch.mayAsk) ask(peer, 'doubt');
}

/** Asks early for a peer that finds no leader after its start: its store may have been down while the region moved away. */
export function askSoonAfterStart(peer: Replica): void {
  if (peer.isInitialized)
    peer.timetable.retryAfter(3 * peer.context.config.electionTicks, () => askWhetherMember(peer));
}

/** Asks the scheduler about a peer that has had no leader for long, again and again. Called at each tick. */
export function watchLeader(peer: Replica): void {
  const cause = peer.leaderWatch.tick(hasLeader(peer));
  if (cause !== undefined) ask(peer, cause);
}

function hasLeader(peer: Replica): boolean {
  return peer.node.hasLeader && peer.isInitialized;
}

function ask(peer: Replica, cause: AskCause): void {
  const { context, leaderWatch, meta, regionId } = peer;
  const { hasAsked, missingTicks } = leaderWatch;
  leaderWatch.noteAsked(cause);
  const confVer = peer.isInitialized ? epochOf(peer.region).confVer : peer.introducedConfVer;
  // A doubt is how a replica usually learns of its planned removal. A store that is cut off asks about each of its regions for as long as that lasts.
  peer.logger[cause === 'doubt' || hasAsked ? 'debug' : 'warn']('asking the scheduler whether this is still a member', {
    cause,
    confVer,
    missingTicks,
  });
  const ask = { regionId, peerId: meta.id, confVer, starts: possibleStarts(peer) };
  context.scheduler.send({ type: 'askMembership', ask });
}
