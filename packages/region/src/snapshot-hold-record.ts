/**
 * Where clients of transactions keep the records that hold their old snapshots back from collection. Eight bytes of the client's own
 * follow the prefix. The value has two numbers of eight bytes: the oldest snapshot, and until when the record counts.
 */
export const snapshotHoldPrefix = 'h\0';

/** Whether a pair has the form of such a record. */
export function isSnapshotHold({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): boolean {
  const hasPrefix = key[0] === snapshotHoldPrefix.charCodeAt(0) && key[1] === snapshotHoldPrefix.charCodeAt(1);
  return hasPrefix && key.length === snapshotHoldPrefix.length + 8 && value.length === 16;
}

/** A hold or a live lock keeps versions from being collected for this long; then its transaction has to begin anew. */
export const maxHeldMs = 3_600_000;

/** The two numbers in such a record's value. `untilMs` is in the milliseconds of timestamps. */
export function readSnapshotHold(value: Uint8Array): { readonly oldest: bigint; readonly untilMs: number } {
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  return { oldest: view.getBigUint64(0), untilMs: Number(view.getBigUint64(8)) };
}
