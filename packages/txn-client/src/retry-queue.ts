import { keyText } from '@flotilla/region';
import type { TimerHandle, Timers } from '@flotilla/runtime';

/** A transaction's place in the queue, from its first lost run to its end. */
export interface RetryTicket {
  /** Gives up the former keys, and resolves when the transaction has its turn on these. */
  awaitTurn(keys: readonly Uint8Array[]): Promise<void>;
  /** Ends the turn, or the wait for it. */
  leave(): void;
}

interface Retry {
  /** Lower numbers go first. */
  readonly number: number;
  names: readonly string[];
  /** The line that the retry waits in. */
  line: Set<Retry> | undefined;
  /** The timer that ends the retry's turn; `undefined` outside a turn. */
  turn: TimerHandle | undefined;
  proceed: () => void;
}

/**
 * Lets the retries of one client take turns on the keys that they write, the oldest first, so that they do not conflict with each other again.
 * This is an optimisation alone: the stores decide as ever.
 *
 * A turn is limited, not the wait for it. With a limit on the wait, all of a long queue would run at once, and hardly any would commit.
 */
export class RetryQueue {
  readonly #timers: Timers;
  readonly #turnMs: number;
  /** The keys that are taken, each with the retries that wait for it. A retry waits for one key at a time and holds none meanwhile. */
  readonly #taken = new Map<string, Set<Retry>>();
  /** The oldest first. */
  readonly #retries = new Set<Retry>();
  #tickets = 0;

  constructor(timers: Timers, turnMs: number) {
    this.#timers = timers;
    this.#turnMs = turnMs;
  }

  ticket(): RetryTicket {
    this.#tickets += 1;
    const retry: Retry = { number: this.#tickets, names: [], line: undefined, turn: undefined, proceed: () => {} };
    return {
      awaitTurn: (keys) =>
        new Promise((resolve) => {
          const freed = this.#release(retry);
          this.#retries.add(retry);
          retry.names = keys.map(keyText);
          retry.proceed = resolve;
          this.#admit([retry, ...freed]);
        }),
      leave: () => this.#leave(retry),
    };
  }

  #admit(retries: Retry[]): void {
    for (const retry of retries) retry.line = undefined;
    for (const retry of retries.sort((left, right) => left.number - right.number)) {
      retry.line = this.#lineOf(retry)?.add(retry);
      if (retry.line !== undefined) continue;
      for (const name of retry.names) this.#taken.set(name, new Set());
      retry.turn = this.#timers.after(this.#turnMs, () => this.#leave(retry));
      retry.proceed();
    }
  }

  /** The line in which a retry has to wait. Nobody overtakes the oldest retry, whose keys might never be free all at once. */
  #lineOf(retry: Retry): Set<Retry> | undefined {
    for (const name of retry.names) {
      const line = this.#taken.get(name);
      if (line !== undefined) return line;
    }
    const [oldest] = this.#retries;
    return oldest?.names.some((name) => retry.names.includes(name)) === true ? oldest.line : undefined;
  }

  #leave(retry: Retry): void {
    this.#retries.delete(retry);
    this.#admit(this.#release(retry));
  }

  /** Ends a retry's turn or wait; returns the retries that have waited for its keys. */
  #release(retry: Retry): Retry[] {
    const { line, names, proceed, turn } = retry;
    line?.delete(retry);
    proceed();
    if (turn === undefined) return [];
    turn.cancel();
    retry.turn = undefined;
    const freed = names.flatMap((name) => [...(this.#taken.get(name) ?? [])]);
    for (const name of names) this.#taken.delete(name);
    return freed;
  }
}
