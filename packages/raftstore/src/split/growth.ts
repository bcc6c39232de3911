import type { RaftStoreConfig } from '../config.ts';

/** In election timeouts: how long copies wait for a split whose keys were found, and when the next attempt at a split may begin. */
const splitElections = 6;
const retryElections = 60;
/** In election timeouts: how long a region that was found small is copied without another look. */
const smallElections = 2;

/** What a leader knows of whether its region may grow, and of its last attempt to split the region before a copy. */
export class Growth {
  /** Whether a copy waits for the measurement under way. */
  isAwaited = false;
  readonly #electionMs: number;
  #isAllowed = true;
  #attempt: { readonly isSmall: boolean; readonly copyFromMs: number; readonly endMs: number } | undefined;

  constructor(config: RaftStoreConfig) {
    this.#electionMs = config.electionTicks * config.tickIntervalMs;
  }

  /** True until the scheduler says otherwise, so that a new leader splits nothing for lack of an answer. */
  get isAllowed(): boolean {
    return this.#isAllowed;
  }

  isNews(isAllowed: boolean): boolean {
    return isAllowed !== this.#isAllowed;
  }

  allow(isAllowed: boolean): void {
    this.#isAllowed = isAllowed;
  }

  /** A search for split keys has ended. An attempt at a large region is not prolonged, so that copies never wait for good. */
  noteAttempt(outcome: 'splitting' | 'small' | 'uncuttable', nowMs: number): void {
    if (this.#attempt?.isSmall !== true && this.verdictOnCopy(nowMs) !== undefined) return;
    this.#attempt = {
      isSmall: outcome === 'small',
      copyFromMs: nowMs + (outcome === 'splitting' ? splitElections * this.#electionMs : 0),
      endMs: nowMs + (outcome === 'small' ? smallElections : retryElections) * this.#electionMs,
    };
  }

  /** The region has another range. */
  forgetAttempt(): void {
    this.#attempt = undefined;
  }

  /** `undefined` without a recent attempt. */
  verdictOnCopy(nowMs: number): 'wait' | 'copy' | undefined {
    if (this.#attempt === undefined || nowMs >= this.#attempt.endMs) return undefined;
    return nowMs < this.#attempt.copyFromMs ? 'wait' : 'copy';
  }
}
