import type { Runtime } from '@flotilla/runtime';

/** `true` where every reader of the records knows the family `history`; otherwise a function that asks whether that is so by now. */
export type HistoryFamilySource = boolean | (() => Promise<boolean>);

/** A cluster that is being upgraded is asked no more often, however many regions want to know. */
const askEveryMs = 1_000;

/** Tells a store whether it may write records in the layout with the family `history`. Once open, the gate stays open. */
export class HistoryFamilyGate {
  isOpen: boolean;
  readonly #source: HistoryFamilySource;
  readonly #runtime: Runtime;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #hasWaited = false;
  #asking: Promise<void> | undefined;

  constructor(source: HistoryFamilySource, runtime: Runtime) {
    this.isOpen = source === true;
    this.#source = source;
    this.#runtime = runtime;
  }

  /** Asks the source, or joins the latest question. Never rejects. */
  refresh(): Promise<void> | undefined {
    if (this.isOpen || typeof this.#source === 'boolean') return undefined;
    const { clock, logger } = this.#runtime;
    if (clock.monotonicMs() - this.#askedAtMs < askEveryMs) return this.#asking;
    this.#askedAtMs = clock.monotonicMs();
    this.#asking = this.#source().then(
      (isOpen) => {
        if (isOpen && !this.isOpen && this.#hasWaited)
          logger.info('all nodes are upgraded, and this store begins to write format 5');
        this.#hasWaited ||= !isOpen;
        this.isOpen ||= isOpen;
      },
      (error: unknown) => logger.debug('the versions of the other stores are unknown', { error }),
    );
    return this.#asking;
  }
}
