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
