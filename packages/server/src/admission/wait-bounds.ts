// How long a request may wait in a work queue. Flotilla's clients keep their bursts to themselves, so their requests wait here only briefly. The
// bursts of a client of etcd's protocol lie here whole. They may wait until they have proved to be lasting overload, and from then on that
// client's requests wait only briefly too.
import type { Lane, Share, Waiter } from './ticket.ts';

/** A paced client whose oldest request has waited this long sends more than its share, and does not heed what it is told. */
export const backlogMs = 1_000;
/** Less patience than this would refuse a request that only waits for the next turn. */
const shortestWaitMs = 20;
const longestWaitMs = 5_000;
const longestBurstMs = 30_000;
/** The wait of an unpaced client under lasting overload. With less, a fixed number of callers would keep each other refused. */
const overloadedWaitMs = 500;
/** Overload has passed when no request was refused for this long. */
const calmMs = 1_000;
/** Requests begin in batches, so a shorter time does not tell their rate. */
const leastSampleMs = 100;
/** Half of the streams of a connection. At that limit further calls wait in the client, where the work queue does not see their age. */
const pileSize = 8_192;

/** The bounds of one request's wait. */
export interface WaitBounds {
  readonly patienceMs: number;
  /** The request is refused at once if the oldest one before it has waited for longer. */
  readonly mostAheadMs: number;
}

/** The bounds for a request that is about to join `lane`. */
export function waitBoundsOf(waiter: Waiter, share: Share, lane: Lane | undefined, nowMs: number): WaitBounds {
  const within = (mostMs: number): number => Math.max(shortestWaitMs, Math.min(waiter.patienceMs, mostMs));
  if (waiter.isUnpaced !== true) return { patienceMs: within(longestWaitMs), mostAheadMs: within(backlogMs) };
  const burstMs = within(longestBurstMs);
  const isLasting = isOverloaded(share, nowMs) || (lane !== undefined && hasPiledUp(lane, burstMs, nowMs));
  const patienceMs = isLasting ? within(overloadedWaitMs) : burstMs;
  return { patienceMs, mostAheadMs: patienceMs };
}

/** Whether a lane of an overloaded client holds more than can begin in time. */
export function wouldWaitInVain(lane: Lane, nowMs: number): boolean {
  return isOverloaded(lane.share, nowMs) && expectedWaitMs(lane, nowMs, leastSampleMs) > overloadedWaitMs;
}

/** Takes in a refusal behind a backlog of `waitedMs`. That of an impatient request says nothing of its client's other requests. */
export function noteRefusal(share: Share, waitedMs: number, nowMs: number): void {
  if (waitedMs >= overloadedWaitMs - shortestWaitMs) share.overloadedAtMs = nowMs;
}

function isOverloaded(share: Share, nowMs: number): boolean {
  return nowMs - share.overloadedAtMs < calmMs;
}

/** Whether a large backlog has lasted for longer than a burst may, or is going to. */
function hasPiledUp(lane: Lane, burstMs: number, nowMs: number): boolean {
  if (lane.tickets.size < pileSize) return false;
  return nowMs - lane.sinceMs >= burstMs || expectedWaitMs(lane, nowMs, backlogMs) > burstMs;
}

/** The wait of a new request, at the rate that the oldest has seen; 0 until the oldest has waited for `sampleMs`. */
function expectedWaitMs({ begun, tickets }: Lane, nowMs: number, sampleMs: number): number {
  const oldest = tickets.oldest?.item.wait;
  if (oldest === undefined || nowMs - oldest.sinceMs < sampleMs) return 0;
  return (tickets.size * (nowMs - oldest.sinceMs)) / Math.max(1, begun - oldest.begunBefore);
}
