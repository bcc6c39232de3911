import type { Closing } from './closing.ts';
import { repeat } from './retry.ts';
import type { Runtime } from './runtime.ts';
import { nextTurn, type TimerHandle } from './timers.ts';

/** A cluster that has left the work of closes unanswered for this long is silent. An election takes up to two seconds. */
const silenceMs = 4_000;
/** Silence is counted in ticks, so that a blocked event loop is not taken for it. */
const tickMs = 100;
/** What is known of the silence is relied on for this long. After that the cluster gets `newChanceMs` to answer. */
const freshMs = 1_000;
const newChanceMs = 300;
const probeEveryMs = 250;
/** The timers of waits that share a deadline fire within this time. */
const timerSpreadMs = 5;
/** A warning names no more than this many of the things that were given up. */
const maxNamed = 8;

const reasons = {
  silence: 'the cluster does not answer',
  timeout: 'the time was over',
  signal: 'the caller gave up',
} as const;

/** Why a close has stopped waiting. */
export type GiveUpReason = keyof typeof reasons;

/**
 * The waits of all closes that depend on one cluster. They share the knowledge that the cluster is silent, so that a program which closes
 * many things one after another waits for a lost majority only once.
 */
export class CloseWaits {
  readonly #runtime: Runtime;
  readonly #warn: (text: string) => void;
  /** Each hears of every tick. */
  readonly #waiters = new Set<() => void>();
  readonly #givenUp = new Map<GiveUpReason, string[]>();
  #gatherings = 0;
  #telling: Promise<void> | undefined;
  #followed = 0;
  #ticks: TimerHandle | undefined;
  #silentMs = 0;
  #idleSinceMs = Number.NEGATIVE_INFINITY;
  #gaveUpAtMs = Number.NEGATIVE_INFINITY;

  /** `warn` hears what was given up. The runtime's log does unless it is given. */
  constructor(runtime: Runtime, warn = (text: string): void => runtime.logger.warn(text)) {
    this.#runtime = runtime;
    this.#warn = warn;
  }

  /**
   * Counts the time until `work` ends as silence, but for `noteAnswer`. Work that may take long while the cluster is well needs a `probe`,
   * which asks the cluster something and resolves with whether it has answered.
   */
  follow(work: Promise<unknown>, probe?: (signal: AbortSignal) => Promise<boolean>): void {
    if (this.#isOutdated) this.#silentMs = 0;
    this.#followed += 1;
    this.#ticks ??= this.#runtime.timers.every(tickMs, () => this.#tick());
    this.#ticks.keepAlive?.(false);
    const probing = probe && this.#startProbing(probe);
    const end = (): void => {
      probing?.abort();
      this.#followed -= 1;
      if (this.#followed > 0) return;
      this.#idleSinceMs = this.#runtime.clock.monotonicMs();
      this.#ticks?.cancel();
      this.#ticks = undefined;
    };
    work.then(end, end);
  }

  noteAnswer(): void {
    this.#silentMs = 0;
  }

  /**
   * Waits for work that is followed. Resolves with `undefined` if the work has ended, and otherwise with why the wait has. The work goes
   * on then. `patienceMs` is the silence that ends the wait.
   */
  wait(
    work: Promise<unknown>,
    closing: Closing,
    patienceMs: number = closing.isDefault ? silenceMs : Number.POSITIVE_INFINITY,
  ): Promise<GiveUpReason | undefined> {
    const { clock, timers } = this.#runtime;
    const notBeforeMs = clock.monotonicMs() + (clock.monotonicMs() - this.#gaveUpAtMs > freshMs ? newChanceMs : 0);
    const deadline = closing.deadline();
    return new Promise<GiveUpReason | undefined>((resolve, reject) => {
      const leave = (): boolean => {
        deadline.dispose();
        return this.#waiters.delete(look);
      };
      const look = (): void => {
        if (this.#silentMs < patienceMs || this.#isOutdated || clock.monotonicMs() < notBeforeMs || !leave()) return;
        this.#gaveUpAtMs = clock.monotonicMs();
        resolve('silence');
      };
      this.#waiters.add(look);
      work.finally(leave).then(() => resolve(undefined), reject);
      // Work that needs no answer ends within the turn.
      if (this.#silentMs >= patienceMs) timers.defer(look);
      deadline.onEnd(() =>
        timers.defer(() => {
          if (leave()) resolve(closing.signal?.aborted === true ? 'signal' : 'timeout');
        }),
      );
    });
  }

  /** As `wait`, and warns if the wait is given up. `what` follows "without waiting for". */
  async waitOrWarn(work: Promise<unknown>, closing: Closing, what: string): Promise<void> {
    const reason = await this.wait(work, closing);
    if (reason !== undefined) await this.warn(what, reason);
  }

  /** All that is given up together shares a warning. Resolves when that is out, since the program may exit next. */
  warn(what: string, reason: GiveUpReason): Promise<void> {
    this.#givenUp.getOrInsert(reason, []).push(what);
    if (this.#gatherings > 0) return Promise.resolve();
    this.#telling ??= this.#tell(reason);
    return this.#telling;
  }

  /** Runs the steps of one close, and warns of all that they give up at once. */
  async gather(close: () => Promise<void>): Promise<void> {
    this.#gatherings += 1;
    try {
      await close();
    } finally {
      this.#gatherings -= 1;
      const [reason] = this.#givenUp.keys();
      if (reason !== undefined) await this.#tell(reason);
    }
  }

  /** Whether nothing has been asked of the cluster lately. */
  get #isOutdated(): boolean {
    return this.#followed === 0 && this.#runtime.clock.monotonicMs() - this.#idleSinceMs > freshMs;
  }

  #tick(): void {
    this.#silentMs += tickMs;
    for (const look of this.#waiters) look();
  }

  #startProbing(probe: (signal: AbortSignal) => Promise<boolean>): AbortController {
    const probing = new AbortController();
    const { signal } = probing;
    void repeat(this.#runtime, { firstPauseMs: probeEveryMs, pauseMs: probeEveryMs, signal }, async () => {
      if (await probe(signal)) this.noteAnswer();
    });
    return probing;
  }

  async #tell(first: GiveUpReason): Promise<void> {
    const { timers } = this.#runtime;
    await (first === 'timeout' ? timers.sleep(timerSpreadMs) : nextTurn(timers));
    this.#telling = undefined;
    for (const [reason, things] of this.#givenUp) {
      const more = things.length > maxNamed ? [`${things.length - maxNamed} more`] : [];
      const list = [...things.slice(0, maxNamed), ...more].join('; ');
      this.#warn(
        `Closed without waiting for ${list}, because ${reasons[reason]}. Leases that were not ended run out by themselves, and unfinished jobs run again`,
      );
    }
    this.#givenUp.clear();
    await nextTurn(timers);
  }
}
