/** Closes a resource. Once `hurry` has aborted, the step no longer waits for other processes. */
type Close = (hurry: AbortSignal | undefined) => Promise<unknown> | unknown;

/** Closes resources in reverse order of opening. Each step runs even if the previous one failed. */
export class CleanupStack {
  readonly #steps: { readonly name: string; readonly close: Close }[] = [];
  readonly #onFailure: (name: string, error: unknown) => void;

  constructor(onFailure: (name: string, error: unknown) => void) {
    this.#onFailure = onFailure;
  }

  push(name: string, close: Close): void {
    this.#steps.push({ name, close });
  }

  /** Closes everything. Never rejects; failures are told one by one. */
  async run(hurry?: AbortSignal): Promise<void> {
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step.close(hurry);
      } catch (error) {
        this.#onFailure(step.name, error);
      }
    }
  }
}
