import type { Random } from '@flotilla/runtime';
import type { Json, ListStep, OpenOperation } from '@flotilla/test-harness';
import { type TransactionClient, TransactionError } from '@flotilla/transaction';
import { listKeys } from './key-space.ts';
import type { Recording, Tally } from './recorded-client.ts';

/** Steps of one transaction at most. */
const mostSteps = 4;

/** Transactions that append to lists and read lists, recorded in the form that Elle reads. */
export class RecordedTransactions {
  readonly #client: TransactionClient<string>;
  readonly #recording: Recording;
  readonly #tally: Tally;
  #elements = 0;

  constructor(client: TransactionClient<string>, recording: Recording, tally: Tally) {
    this.#client = client;
    this.#recording = recording;
    this.#tally = tally;
  }

  /** Runs a random transaction over the lists of a generation. */
  async edit(process: number, generation: number, random: Random): Promise<void> {
    const keys = listKeys(generation);
    const steps = Array.from({ length: random.integer(1, mostSteps + 1) }, (): ListStep => {
      const key = keys[random.integer(0, keys.length)]!;
      if (random.fraction() < 0.5) return ['r', key, null];
      this.#elements += 1;
      return ['append', key, this.#elements];
    });
    await this.#play(process, steps);
  }

  /** Reads the lists of all generations up to one in a single snapshot. Says whether it succeeded. */
  readAll(process: number, lastGeneration: number): Promise<boolean> {
    const keys = Array.from({ length: lastGeneration + 1 }, (_, generation) => listKeys(generation)).flat();
    return this.#play(
      process,
      keys.map((key) => ['r', key, null]),
    );
  }

  async #play(process: number, steps: readonly ListStep[]): Promise<boolean> {
    const call = this.#recording.history.invoke(process, 'txn', '', steps as unknown as Json);
    try {
      await using tx = await this.#client.begin();
      const found = await tx.getMany(steps.map(([, key]) => key));
      const lists = new Map(steps.map(([, key], at) => [key, JSON.parse(found[at] ?? '[]') as Json[]]));
      const answers = steps.map(([kind, key, element]): Json => {
        const list = lists.get(key)!;
        if (kind === 'r') return [kind, key, list];
        lists.set(key, [...list, element]);
        tx.put(key, JSON.stringify([...list, element]));
        return [kind, key, element];
      });
      await tx.commit();
      call.ok(answers);
    } catch (error) {
      this.#fail(call, error);
      return false;
    }
    this.#tally.ok += 1;
    return true;
  }

  /**
   * Records the outcome that the error promises. An error that calls the request invalid, or is not the client's, is reported as an oddity.
   */
  #fail(call: OpenOperation, error: unknown): void {
    const code = error instanceof TransactionError ? error.code : undefined;
    if (code === undefined || code === 'invalidArgument') {
      this.#recording.onOddity(`a transaction ended with ${error instanceof Error ? error.stack : String(error)}`);
    }
    if (code === undefined || code === 'outcomeUnknown') {
      call.info();
      this.#tally.unknown += 1;
    } else {
      call.fail();
      this.#tally.failed += 1;
    }
  }
}
