/** The reads of a transaction that are under way. Its commit waits for them, since a write may follow each. */
export class OpenReads {
  #count = 0;
  #waiters: (() => void)[] | undefined;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  begin(): void {
    this.#count += 1;
  }

  end(): void {
    this.#count -= 1;
    if (this.#count === 0) for (const resolve of this.#waiters?.splice(0) ?? []) resolve();
  }

  /** Resolves when the last of the reads has ended. There has to be one. */
  allEnded(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters = [...(this.#waiters ?? []), resolve];
    });
  }
}
