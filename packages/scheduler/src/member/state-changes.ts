import type { EngineReader, KeyRange, WriteBatch } from '@flotilla/engine';
import { flotillapb } from '@flotilla/protocol';

/** Where the scheduler's state is in a member's database; the member's own records stand before it. */
export const stateRange: KeyRange = { start: Uint8Array.of(2) };

/** A batch that gathers changes of the state, so that they can travel in an entry of the log. */
export class ChangeBatch implements WriteBatch {
  readonly changes: flotillapb.StateChange[] = [];
  #byteLength = 0;

  put(key: Uint8Array, value: Uint8Array): void {
    this.#add(key, value, false);
  }

  delete(key: Uint8Array): void {
    this.#add(key, new Uint8Array(0), true);
  }

  get count(): number {
    return this.changes.length;
  }

  get byteLength(): number {
    return this.#byteLength;
  }

  #add(key: Uint8Array, value: Uint8Array, isDelete: boolean): void {
    this.changes.push({ key, value, isDelete });
    this.#byteLength += key.length + value.length;
  }
}

/** The payload of an entry with these changes. */
export function encodeChanges(changes: readonly flotillapb.StateChange[]): Uint8Array {
  return flotillapb.StateChanges.encode({ changes });
}

/** Adds the changes of a payload to a batch of the member's database. */
export function replayChanges(payload: Uint8Array, batch: WriteBatch): void {
  for (const { key, value, isDelete } of flotillapb.StateChanges.decode(payload).changes) {
    if (isDelete) batch.delete(key);
    else batch.put(key, value);
  }
}

/** Encodes the whole state as a payload from which it can be rebuilt. */
export async function encodeState(reader: Pick<EngineReader, 'iterate'>): Promise<Uint8Array> {
  const changes: flotillapb.StateChange[] = [];
  for await (const pairs of reader.iterate(stateRange, 4096)) {
    for (const { key, value } of pairs) changes.push({ key, value, isDelete: false });
  }
  return encodeChanges(changes);
}
