/** A queue that one side pushes to and the other iterates over, once. `push` signals backpressure when the queue is too long. */
export class MessageQueue<Message> implements AsyncIterable<Message> {
  readonly #longest: number;
  #messages: Message[] = [];
  #isEnded = false;
  #failure: { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;
  /** Called when the reader has taken all. */
  onDrain: () => void = () => {};

  constructor(longest: number) {
    this.#longest = longest;
  }

  /** Adds messages; false when the sender should wait for `onDrain`. */
  push(messages: readonly Message[]): boolean {
    this.#messages.push(...messages);
    this.#wake?.();
    return this.#messages.length < this.#longest;
  }

  /** There will be no more. */
  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  /** The reader gets the error instead of what it has not taken yet. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Message> {
    for (;;) {
      const messages = this.#messages;
      this.#messages = [];
      for (const message of messages) {
        this.#throwFailure();
        yield message;
      }
      this.#throwFailure();
      if (messages.length > 0) {
        if (this.#messages.length === 0) this.onDrain();
        continue;
      }
      if (this.#isEnded) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}
