/** Bytes of answers that one connection may cause to be held: those that are unsent, and those that are expected of calls under way. */
const budgetBytes = 32 * 1024 * 1024;
/** What an answer is expected to take on a new connection. */
const firstGuessBytes = 1024 * 1024;
/** Calls that only wait may be expected to bring this many bytes, beside the budget. */
const mostWaitingBytes = 8 * budgetBytes;
/** Each smaller answer lowers the guess by this factor. */
const decay = 0.9;

/**
 * Decides when a connection may begin another call whose answer can be large. The size of an answer is known only afterwards, so each call
 * under way counts as much as the largest recent answer.
 */
export class AnswerBudget {
  #guessBytes = firstGuessBytes;
  #underWay = 0;
  /** The part of `#underWay` that is taken to wait. */
  #waiting = 0;

  hasRoom(unsentBytes: number): boolean {
    const exemptBytes = Math.min(this.#waiting * this.#guessBytes, mostWaitingBytes);
    return unsentBytes + this.#underWay * this.#guessBytes - exemptBytes < budgetBytes;
  }

  begin(): void {
    this.#underWay += 1;
  }

  /** Takes all calls under way for waiting ones, which leave their room to others. */
  setAside(): void {
    this.#waiting = this.#underWay;
  }

  end(answerBytes: number, wasSetAside = false): void {
    if (wasSetAside) this.#waiting -= 1;
    this.#underWay -= 1;
    this.#guessBytes = Math.max(answerBytes, this.#guessBytes * decay);
  }
}

/** Begins the single calls of one connection in their order, each when the connection's {@link AnswerBudget} has room. */
export class PacedCalls {
  readonly #budget = new AnswerBudget();
  readonly #unsentBytes: () => number;
  readonly #held = new Set<() => Promise<number>>();

  constructor(unsentBytes: () => number) {
    this.#unsentBytes = unsentBytes;
  }

  /**
   * `call` sends its answer, resolves with the answer's bytes, and never rejects. It must not wait for another call of the connection.
   * Returns whether the call is held back.
   */
  run(call: () => Promise<number>): boolean {
    const isHeld = this.#held.size > 0 || !this.#budget.hasRoom(this.#unsentBytes());
    if (isHeld) this.#held.add(call);
    else this.#begin(call);
    return isHeld;
  }

  /** Forgets a call that is held back, because its caller has gone. */
  drop(call: () => Promise<number>): void {
    this.#held.delete(call);
  }

  /** To be called when answers have left. */
  resume(): void {
    for (const call of this.#held) {
      if (!this.#budget.hasRoom(this.#unsentBytes())) return;
      this.#held.delete(call);
      this.#begin(call);
    }
  }

  #begin(call: () => Promise<number>): void {
    this.#budget.begin();
    void call().then(this.#end);
  }

  readonly #end = (answerBytes: number): void => {
    this.#budget.end(answerBytes);
    if (this.#held.size > 0) this.resume();
  };
}
