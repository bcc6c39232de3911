import type { Message, RawNode } from '@flotilla/raft';
import type { RaftStoreConfig } from '../config.ts';

/** This many heartbeats may go without an answer before the leader says so, and as many more before the follower believes it. */
const patientHeartbeats = 2;
/** Within this many election timeouts the other replicas, if they are a majority, have a new leader. */
const patientElections = 2;

type Node = Pick<RawNode, 'hasLeader' | 'inactiveTicksOf' | 'isLeader' | 'ticksWithoutLeader'>;

/**
 * Tells whether a replica is cut off from its region's leader, in either direction. Such a replica learns of no commits. A follower cannot
 * notice by itself that only its answers are lost, so the leader tells it with each heartbeat.
 */
export class LeaderContact {
  readonly #node: Node;
  readonly #unansweredLimitTicks: number;
  readonly #leaderlessLimitTicks: number;
  /** For how long the leader has been saying that it gets no answers. */
  #unansweredTicks: number | undefined;

  constructor(node: Node, { electionTicks, heartbeatTicks }: RaftStoreConfig) {
    this.#node = node;
    this.#unansweredLimitTicks = patientHeartbeats * heartbeatTicks;
    this.#leaderlessLimitTicks = patientElections * electionTicks;
  }

  /** Whether this replica hears a leader that does not hear it. */
  get isUnheard(): boolean {
    return (this.#unansweredTicks ?? 0) > this.#unansweredLimitTicks && !this.#node.isLeader;
  }

  /** Whether callers had better turn to another replica. */
  get isLost(): boolean {
    return this.isUnheard || this.#node.ticksWithoutLeader >= this.#leaderlessLimitTicks;
  }

  /** The value of `isUnanswered` in a message of this replica. */
  tellsOfSilence({ to, type }: Message): boolean {
    return type === 'MsgHeartbeat' && this.#node.inactiveTicksOf(to) > this.#unansweredLimitTicks;
  }

  /** Notes what the leader has last said of this replica's answers. */
  hear(isUnanswered: boolean): void {
    this.#unansweredTicks = isUnanswered ? (this.#unansweredTicks ?? 0) : undefined;
  }

  tick(): void {
    if (this.#unansweredTicks === undefined) return;
    const isFollowing = this.#node.hasLeader && !this.#node.isLeader;
    this.#unansweredTicks = isFollowing ? this.#unansweredTicks + 1 : undefined;
  }
}
