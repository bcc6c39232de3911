import { keyText } from '@flotilla/region';

/** A put, or without a value a deletion. */
export interface MachineWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** What a machine has written and the database does not show yet. Most batches are never read, so the keys are indexed at the first read. */
export class OpenWrites {
  readonly #unindexed: MachineWrite[] = [];
  readonly #byKey = new Map<string, MachineWrite>();

  add(write: MachineWrite): void {
    this.#unindexed.push(write);
  }

  /** The latest write of a key. */
  find(key: Uint8Array): MachineWrite | undefined {
    for (const write of this.#unindexed) this.#byKey.set(keyText(write.key), write);
    this.#unindexed.length = 0;
    return this.#byKey.size === 0 ? undefined : this.#byKey.get(keyText(key));
  }

  clear(): void {
    this.#unindexed.length = 0;
    if (this.#byKey.size > 0) this.#byKey.clear();
  }
}
