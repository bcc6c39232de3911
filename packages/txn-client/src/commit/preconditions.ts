// A transaction need not read a key that it writes, if it can guess the key's state. The guess travels with the key's mutation, and the
// store refuses the prewrite unless the key is in that state. From then on the lock keeps it so. A wrong guess is a conflict.
// So the upkeep of indexes guesses only in a run that can be repeated, and the next run reads.
//
// A transaction that guesses all that it would read needs no snapshot. Its start timestamp only names it, and it takes effect at its commit,
// whose timestamp the leaders fetch.
import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { AssumedStates, ClientDependencies } from '../client/client-dependencies.ts';
import { TransactionError } from '../input/transaction-error.ts';
import type { ReadFloor } from '../nearby/read-floor.ts';
import type { Pages } from '../read/range-scan.ts';
import { SnapshotReader } from '../read/snapshot-reader.ts';
import type { BytePair } from '../table/byte-pair.ts';
import type { KeyTable, Slot } from '../table/key-table.ts';

/** A store compares no longer value. */
export const maxPreconditionValueBytes = 1_024;

/** The transaction cannot go on by its preconditions. `key` is the key that was in another state, if a store has said so. */
export class PreconditionError extends TransactionError {
  constructor(key?: Uint8Array) {
    super('conflict', 'a key was not as the transaction had presumed', { key });
  }
}

/** The states that one transaction assumes. They lie in the slots of its table. */
export class Preconditions implements AssumedStates {
  size = 0;
  readonly #table: KeyTable;

  constructor(table: KeyTable) {
    this.#table = table;
  }

  add(key: Uint8Array, pair: BytePair | undefined, name = keyText(key)): void {
    const slot = this.#table.list(name);
    if (slot.presumed === undefined) this.size += 1;
    slot.presumed = { pair };
  }

  get(name: string): Slot['presumed'] {
    return this.#table.find(name)?.presumed;
  }

  /** Notes the assumed versions, once a commit has shown that they were stored. */
  noteHeld(floor: ReadFloor): void {
    for (const { presumed } of this.#table.listed(({ presumed }) => presumed))
      if (presumed?.pair?.commitTs) floor.noteEntry(presumed.pair.key, presumed.pair.commitTs);
  }

  /** Whether a prewrite would check every precondition. */
  get areWritten(): boolean {
    return this.#table.listed(({ presumed, write }) => presumed && !write).length === 0;
  }
}

/** The precondition of a key's mutation. */
export function presumedStateOf({ presumed }: Slot): kvrpcpb.PresumedState | undefined {
  const pair = presumed?.pair;
  if (pair === undefined) return presumed && absent;
  return kvrpcpb.PresumedState.create(pair.commitTs ? { commitTs: pair.commitTs } : { value: pair.value });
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
      const state = this.#preconditions.get(keyText(key));
      if (state === undefined) throw new PreconditionError();
      return state.pair;
    });
  }

  override pages(): Pages {
    return { isDone: false, next: () => Promise.reject(new PreconditionError()) };
  }
}
