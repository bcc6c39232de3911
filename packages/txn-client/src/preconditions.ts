// A transaction need not read a key that it writes, if it can guess the key's state. The guess travels with the key's mutation, and the
// store refuses the prewrite unless the key is in that state. From then on the lock keeps it so. A wrong guess is a conflict.
// So the upkeep of indexes guesses only in a run that can be repeated, and the next run reads.
//
// A transaction that guesses all that it would read needs no snapshot. Its start timestamp only names it, and it takes effect at its commit,
// whose timestamp the leaders fetch.
import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { BytePair } from './byte-pair.ts';
import type { AssumedStates, ClientDependencies } from './client-dependencies.ts';
import type { ReadFloor } from './nearby/read-floor.ts';
import type { Pages } from './range-scan.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { TransactionError } from './transaction-error.ts';

/** A store compares no longer value. */
export const maxPreconditionValueBytes = 1_024;

/** The transaction cannot go on by its preconditions. `key` is the key that was in another state, if a store has said so. */
export class PreconditionError extends TransactionError {
  constructor(key?: Uint8Array) {
    super('conflict', 'a key was not as the transaction had presumed', { key });
  }
}

/** The states that one transaction assumes, by the `keyText` of their keys. */
export class Preconditions implements AssumedStates {
  readonly #states = new Map<string, { readonly pair: BytePair | undefined }>();

  get size(): number {
    return this.#states.size;
  }

  add(key: Uint8Array, pair: BytePair | undefined, name = keyText(key)): void {
    this.#states.set(name, { pair });
  }

  get(key: Uint8Array): { readonly pair: BytePair | undefined } | undefined {
    return this.#states.size === 0 ? undefined : this.#states.get(keyText(key));
  }

  /** Notes the assumed versions, once a commit has shown that they were stored. */
  noteHeld(floor: ReadFloor): void {
    for (const { pair } of this.#states.values()) if (pair?.commitTs) floor.noteEntry(pair.key, pair.commitTs);
  }

  /** Whether a prewrite of these writes would check every precondition. */
  areAmong(writes: ReadonlyMap<string, unknown>): boolean {
    for (const name of this.#states.keys()) if (!writes.has(name)) return false;
    return true;
  }

  /** The field of a key's mutation. */
  fieldOf(name: string): kvrpcpb.PresumedState | undefined {
    const state = this.#states.get(name);
    if (state === undefined) return undefined;
    const { pair } = state;
    if (pair === undefined) return absent;
    return kvrpcpb.PresumedState.create(pair.commitTs ? { commitTs: pair.commitTs } : { value: pair.value });
  }

  clear(): void {
    this.#states.clear();
  }
}

const absent = kvrpcpb.PresumedState.create();

/** The reader of a transaction without a snapshot. It knows only what is assumed, and any other read ends the run. */
export class PreconditionReader extends SnapshotReader {
  readonly #preconditions: Preconditions;

  constructor(preconditions: Preconditions, deps: ClientDependencies) {
    super(0n, deps);
    this.#preconditions = preconditions;
  }

  override async getPairs(keys: readonly Uint8Array[]): Promise<(BytePair | undefined)[]> {
    return keys.map((key) => {
      const state = this.#preconditions.get(key);
      if (state === undefined) throw new PreconditionError();
      return state.pair;
    });
  }

  override pages(): Pages {
    return { isDone: false, next: () => Promise.reject(new PreconditionError()) };
  }
}
