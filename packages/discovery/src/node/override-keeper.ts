import type { Logger } from '@flotilla/runtime';
import type { KeptOverride } from '../instance.ts';

/** Where a node keeps its overrides. Instances register again after a restart of all nodes, but nobody repeats an operator's override. */
export interface OverrideStore {
  /** What was stored when the node started. */
  readonly initial: readonly KeptOverride[];
  /** Replaces all that is stored, durably. */
  save(overrides: readonly KeptOverride[]): Promise<void>;
}

/** Saves the overrides, one write at a time. Changes that come during a write share the next one. */
export class OverrideKeeper {
  readonly #store: OverrideStore;
  readonly #present: () => readonly KeptOverride[];
  readonly #logger: Logger;
  #latest: Promise<Error | undefined> = Promise.resolve(undefined);
  #isDue = false;

  constructor(store: OverrideStore, present: () => readonly KeptOverride[], logger: Logger) {
    this.#store = store;
    this.#present = present;
    this.#logger = logger;
  }

  /** Resolves once all changes so far are saved, or with the error that has prevented it. */
  get saved(): Promise<Error | undefined> {
    return this.#latest;
  }

  noteChange(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#latest = this.#latest.then(() => this.#save());
  }

  async #save(): Promise<Error | undefined> {
    this.#isDue = false;
    try {
      await this.#store.save(this.#present());
      return undefined;
    } catch (error) {
      this.#logger.error('the overrides could not be saved, and will not outlast a restart of this node', { error });
      return error as Error;
    }
  }
}
