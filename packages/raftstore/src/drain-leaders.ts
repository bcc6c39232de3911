import { onceAborted, type Timers } from '@flotilla/runtime';
import type { Observable } from 'rxjs';
import type { LeadershipChange } from './change-feeds.ts';
import type { RaftStoreConfig } from './config.ts';
import { bestSuccessor } from './peer/leader-transfer.ts';
import type { Peer } from './peer/peer.ts';

/** The dependencies of handing over. */
export interface DrainOptions {
  /** The store's peers as they are now. */
  readonly peers: () => Iterable<Peer>;
  /** Lets the raft worker look at a peer that was given a command from outside its loop. */
  readonly transfer: (peer: Peer, toPeerId: number) => void;
  readonly changes: Observable<readonly LeadershipChange[]>;
  readonly timers: Timers;
  readonly config: Pick<RaftStoreConfig, 'electionTicks' | 'tickIntervalMs'>;
  readonly signal: AbortSignal;
}

/**
 * Hands the leadership of each region to a peer that is alive. Resolves when none is left to hand over and the successors no longer need this store, or on abort.
 * An election may need this store's vote, as may the end of a membership change, and this store's callers have to learn where to go.
 */
export async function drainLeaders(options: DrainOptions): Promise<void> {
  const { config, signal } = options;
  const handed = new Set<Peer>();
  const isNeeded = (): boolean =>
    [...handed].some(({ isDestroying, node }) => !isDestroying && (!node.hasLeader || node.isMembershipUnsettled));
  // Counted in ticks as elections are, so that a busy machine has more time. Elections that outlast it have lost their quorum.
  let electionTicksLeft = 0;
  while (!signal.aborted) {
    if (askSuccessors(options, handed)) electionTicksLeft = config.electionTicks;
    else if (electionTicksLeft === 0 || !isNeeded()) return;
    if ((await nextEvent(options)) === 'tick') electionTicksLeft -= 1;
  }
}

/** Asks a successor for each region led here, and adds the region's peer to `handed`. Returns whether there was any. */
function askSuccessors(options: DrainOptions, handed: Set<Peer>): boolean {
  let isLeading = false;
  for (const peer of options.peers()) {
    if (!peer.isLeader) continue;
    // A second successor would campaign against the first.
    if (peer.node.transferee === 0) {
      const successor = bestSuccessor(peer);
      if (successor === undefined) continue;
      options.transfer(peer, successor);
    }
    isLeading = true;
    handed.add(peer);
  }
  return isLeading;
}

function nextEvent({ changes, config, signal, timers }: DrainOptions): Promise<'tick' | 'other'> {
  return new Promise((resolve) => {
    const end = (event: 'tick' | 'other'): void => {
      timer.cancel();
      subscription.unsubscribe();
      signal.removeEventListener('abort', onOther);
      resolve(event);
    };
    const onOther = (): void => end('other');
    const timer = timers.after(config.tickIntervalMs, () => end('tick'));
    const subscription = changes.subscribe(onOther);
    onceAborted(signal, onOther);
  });
}
