import { type RaftStoreConfig, ticksOf } from '../config.ts';

/** How often the scheduler is asked after somebody has said that the peer is no member. */
const doubtfulAsks = 4;

/** Why a peer asks: it finds no leader, or somebody has said that it is no member. */
export type AskCause = 'noLeader' | 'doubt';

/**
 * Notices that a peer has lost touch with its region, and says when to ask the scheduler about it (`membership-ask.ts`). Without
 * a leader for long the peer may have been removed and missed it: a learner never asks for votes, and nobody may be left where
 * a voter asks.
 */
export class LeaderWatch {
  readonly #limitTicks: number;
  readonly #patientTicks: number;
  #missingTicks = 0;
  #hasAsked = false;
  #ticksSinceAsk = Number.POSITIVE_INFINITY;
  /** How often to ask again, because somebody has said that the peer is no member. */
  #doubts = 0;

  constructor(config: RaftStoreConfig) {
    this.#limitTicks = ticksOf(config, config.maxLeaderMissingMs);
    this.#patientTicks = config.electionTicks;
  }

  /** Ticks without a leader since there was one, or since the scheduler was asked. */
  get missingTicks(): number {
    return this.#missingTicks;
  }

  /** Whether the scheduler has been asked for lack of a leader since the peer last had one. */
  get hasAsked(): boolean {
    return this.#hasAsked;
  }

  /** Whether the last ask is at least an election timeout ago. */
  get mayAsk(): boolean {
    return this.#ticksSinceAsk >= this.#patientTicks;
  }

  /** Records another peer's statement that this peer is no member. True or not, it costs only a few requests to the scheduler. */
  doubt(): void {
    this.#doubts = doubtfulAsks;
  }

  /** A tick has passed; says why the scheduler is to be asked, if it is. */
  tick(hasLeader: boolean): AskCause | undefined {
    this.#ticksSinceAsk += 1;
    if (hasLeader) this.#hasAsked = false;
    this.#missingTicks = hasLeader ? 0 : this.#missingTicks + 1;
    if (this.#missingTicks >= this.#limitTicks) return 'noLeader';
    return this.#doubts > 0 && this.mayAsk ? 'doubt' : undefined;
  }

  /** The scheduler has been asked. */
  noteAsked(cause: AskCause): void {
    this.#missingTicks = 0;
    this.#hasAsked ||= cause === 'noLeader';
    this.#ticksSinceAsk = 0;
    this.#doubts = Math.max(0, this.#doubts - 1);
  }
}
