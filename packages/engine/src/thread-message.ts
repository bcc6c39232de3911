import type { KeyRange } from './engine.ts';
import type { EngineErrorCode } from './engine-error.ts';
import type { HostPresence } from './host-presence.ts';
import type { Damage } from './integrity/damage.ts';
import type { SliceLimit, SliceOptions } from './level-view.ts';
import type { PendingOperation } from './pending-writes.ts';

/** The cell of a guest's `answers` to which the host adds 1 for each value that it keeps for a view of that guest. */
export const keptCell = 1;

/** A message from a guest to the thread that hosts the database. `id` is of a question that is answered. */
export type GuestSaying =
  /**
   * The guest is there; repeated until it is answered. The host adds 1 to `answers[0]` for each answer, for a guest that
   * is blocked.
   */
  | { readonly type: 'join'; readonly id: number; readonly threadId: number; readonly answers: Int32Array }
  /** The guest opens a view of the database as it is now, and gives it a number. */
  | { readonly type: 'openView'; readonly view: number; readonly ranges: readonly KeyRange[] }
  | { readonly type: 'closeView'; readonly view: number }
  /** The guest wants to read LevelDB for a view, and waits for the answer before it does. */
  | { readonly type: 'beginRead'; readonly id: number }
  /** The guest has closed whatever it read with. `read` is the id of its `beginRead`. */
  | { readonly type: 'endRead'; readonly read: number }
  | { readonly type: 'takeKept'; readonly id: number; readonly view: number }
  /** A guest without a handle of LevelDB has the host read a key, a slice or the size of a range: see `guest-source.ts`. */
  | { readonly type: 'get'; readonly id: number; readonly key: Uint8Array }
  | { readonly type: 'readSlice'; readonly id: number; readonly options: SliceOptions; readonly limit: SliceLimit }
  | { readonly type: 'measure'; readonly id: number; readonly range: KeyRange }
  | { readonly type: 'write'; readonly id: number; readonly operations: Uint8Array; readonly sync: boolean }
  /** The last user of the database is answered once the database is closed. */
  | { readonly type: 'leave'; readonly id: number };

/** The same, with the guest's name. */
export type GuestMessage = { readonly from: string } & GuestSaying;

/** A message from the host to one guest. */
export interface HostMessage {
  readonly to: string;
  /** Of the question that is answered. */
  readonly id: number;
  /** For `takeKept`: the previous values of the view's keys that the guest has not received yet. */
  readonly kept?: Uint8Array | undefined;
  /** For `join`, unless the host is the main thread. */
  readonly presence?: HostPresence | undefined;
  /** For `get` and `readSlice`: the pairs that were found, packed. */
  readonly pairs?: Uint8Array | undefined;
  /** For `readSlice`. */
  readonly isLast?: boolean | undefined;
  /** For `measure`. */
  readonly bytes?: number | undefined;
  readonly error?:
    | { readonly code: EngineErrorCode; readonly message: string; readonly damage?: readonly Damage[] | undefined }
    | undefined;
}

/** The name of the channel on which the threads that have a database open speak. */
export function channelOf(path: string): string {
  return `@flotilla/engine: ${path}`;
}

const deleted = 0xffff_ffff;

/** Operations as one block, which crosses a thread as one copy: length of key and value (u32; all ones for none), key, value. */
export function packOperations(operations: Iterable<PendingOperation>): Uint8Array {
  let bytes = 0;
  for (const { key, value } of operations) bytes += 8 + key.length + (value?.length ?? 0);
  const block = Buffer.allocUnsafeSlow(bytes);
  let offset = 0;
  for (const { key, value } of operations) {
    block.writeUInt32LE(key.length, offset);
    block.writeUInt32LE(value?.length ?? deleted, offset + 4);
    block.set(key, offset + 8);
    if (value !== undefined) block.set(value, offset + 8 + key.length);
    offset += 8 + key.length + (value?.length ?? 0);
  }
  return block;
}

/** The operations of a block, as views of it. */
export function* unpackOperations(packed: Uint8Array): Generator<PendingOperation> {
  const block = Buffer.from(packed.buffer, packed.byteOffset, packed.length);
  let offset = 0;
  while (offset < block.length) {
    const keyEnd = offset + 8 + block.readUInt32LE(offset);
    const valueLength = block.readUInt32LE(offset + 4);
    const key = block.subarray(offset + 8, keyEnd);
    offset = valueLength === deleted ? keyEnd : keyEnd + valueLength;
    yield { key, value: valueLength === deleted ? undefined : block.subarray(keyEnd, offset) };
  }
}
