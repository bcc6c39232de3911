import type { Role } from '@flotilla/raft';
import type { Replica } from './replica.ts';

type Watched = Pick<
  Replica,
  'context' | 'isLeader' | 'leaderContact' | 'node' | 'regionId' | 'reportedLeader' | 'term'
>;

/** Notices when a replica's leader, term or contact with its leader changes, and reports that to the store's feed. */
export class RoleWatch {
  readonly #peer: Watched;
  /** Whether the region's leader is this peer, as of the last Ready. */
  #isLeader = false;
  #leaderId = 0;
  #leaderLostAtMs: number | undefined;
  #term = 0;
  #isUnheard = false;

  constructor(peer: Watched) {
    this.#peer = peer;
  }

  /** See `Replica.leaderlessMs`. */
  get leaderlessMs(): number | undefined {
    if (this.#peer.node.leader !== 0) return undefined;
    // The loss is noted with the core's next ready.
    if (this.#leaderId !== 0) return 0;
    return this.#leaderLostAtMs === undefined
      ? undefined
      : Math.round(this.#peer.context.runtime.clock.monotonicMs() - this.#leaderLostAtMs);
  }

  /** Takes in the role of a Ready. Returns `elected` if the replica has become the leader, and `undefined` if nothing has changed. */
  follow(role: Role): 'elected' | 'changed' | undefined {
    const { context, isLeader, node, term } = this.#peer;
    if (role === 'preCandidate') context.metrics.campaigns += 1;
    const leaderId = node.leader;
    if (isLeader === this.#isLeader && leaderId === this.#leaderId && term === this.#term) return undefined;
    const isElected = isLeader && !this.#isLeader;
    this.#isLeader = isLeader;
    if (leaderId !== this.#leaderId)
      this.#leaderLostAtMs = leaderId === 0 ? context.runtime.clock.monotonicMs() : undefined;
    this.#leaderId = leaderId;
    this.#term = term;
    if (isElected) context.metrics.electionsWon += 1;
    return isElected ? 'elected' : 'changed';
  }

  tick(): void {
    const { leaderContact } = this.#peer;
    leaderContact.tick();
    if (leaderContact.isUnheard === this.#isUnheard) return;
    this.#isUnheard = leaderContact.isUnheard;
    this.report();
  }

  report(): void {
    const { context, isLeader: isLocal, regionId, reportedLeader: leader, term } = this.#peer;
    context.feeds.leadership.add({ regionId, term, leader, isLocal });
  }
}
