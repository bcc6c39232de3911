import { assert } from '@flotilla/runtime';
import { readTimestamp, writeTimestamp } from '@flotilla/txn-format';

/** What a transaction did to a key; `lock` guarded it, `rollback` keeps a late prewrite out. */
export type WriteKind = 'put' | 'delete' | 'lock' | 'rollback';

/** The end of a transaction on one key, kept at its commit timestamp; a rollback at the start timestamp. */
export interface Write {
  readonly kind: WriteKind;
  readonly start: bigint;
  /** Whether the transaction that started at this record's commit timestamp was rolled back here. */
  readonly hidesRollback: boolean;
  /** The commit timestamp of the key's next older record that is no rollback; 0 for none. It may have been collected. */
  readonly previous: bigint;
  /** The value of a put, when it is short enough to live here. */
  readonly value: Uint8Array | undefined;
  /**
   * In a record of kind `lock`: the commit timestamp of the next older put or delete; 0 for none. Readers jump there, since a key that is
   * only locked for update gathers any number of such records. Where it is absent, they follow `previous`.
   */
  readonly lastData?: bigint | undefined;
  /** In a record of kind `delete`: whether an entry of a collection has expired. */
  readonly isExpiry?: boolean | undefined;
}

/** A write record with the timestamp that it lies at. */
export interface Version {
  readonly at: bigint;
  readonly write: Write;
}

/** The newest commit and rollback of a key, so that a reader finds them without a search. Every locked key has them in its head. */
export interface Newest {
  /** The commit timestamp of the newest record that is no rollback; 0 for none. */
  readonly commit: bigint;
  /** The largest start timestamp at which a transaction was rolled back on the key; 0 for none. */
  readonly rollback: bigint;
}

const kinds: readonly WriteKind[] = ['put', 'delete', 'lock', 'rollback'];
const hidesRollbackFlag = 1;
const hasValueFlag = 2;
const hasLastDataFlag = 4;
const isExpiryFlag = 8;
const headerBytes = 18;

/** Whether a record changes the key's value. */
export function isData(kind: WriteKind): boolean {
  return kind === 'put' || kind === 'delete';
}

/** The kind of an encoded write. */
export function kindOf(bytes: Uint8Array): WriteKind | undefined {
  return kinds[bytes[0] ?? kinds.length];
}

/** The timestamp under which the long value of an encoded write lies; 0 if it has none. */
export function valueTimestampOf(bytes: Uint8Array): bigint {
  return kindOf(bytes) === 'put' && ((bytes[1] as number) & hasValueFlag) === 0 ? readTimestamp(bytes, 2) : 0n;
}

/** The `previous` of an encoded write. */
export function previousOf(bytes: Uint8Array): bigint {
  return readTimestamp(bytes, 10);
}

/** The bytes of a write: kind, flags, start and previous (8 bytes each, big-endian), then the value or `lastData`, if any. */
export function encodeWrite({ kind, start, hidesRollback, previous, value, lastData, isExpiry }: Write): Uint8Array {
  const bytes = Buffer.allocUnsafe(headerBytes + (lastData === undefined ? (value?.length ?? 0) : 8));
  bytes[0] = kinds.indexOf(kind);
  const tailFlag = lastData !== undefined ? hasLastDataFlag : value !== undefined ? hasValueFlag : 0;
  bytes[1] = (hidesRollback ? hidesRollbackFlag : 0) | (isExpiry === true ? isExpiryFlag : 0) | tailFlag;
  writeTimestamp(bytes, 2, start);
  writeTimestamp(bytes, 10, previous);
  if (lastData !== undefined) writeTimestamp(bytes, headerBytes, lastData);
  else if (value !== undefined) bytes.set(value, headerBytes);
  return bytes;
}

/** The inverse of `encodeWrite`, for the bytes from `from` on. */
export function decodeWrite(bytes: Uint8Array, from = 0): Write {
  const kind = kinds[bytes[from] ?? kinds.length];
  const tail = from + headerBytes;
  assert(kind !== undefined && bytes.length >= tail, 'a write record can be read');
  const flags = bytes[from + 1] as number;
  return {
    kind,
    start: readTimestamp(bytes, from + 2),
    hidesRollback: (flags & hidesRollbackFlag) !== 0,
    previous: readTimestamp(bytes, from + 10),
    value: (flags & hasValueFlag) === 0 ? undefined : bytes.subarray(tail),
    lastData: (flags & hasLastDataFlag) === 0 ? undefined : readTimestamp(bytes, tail),
    isExpiry: (flags & isExpiryFlag) === 0 ? undefined : true,
  };
}

/** The bytes of what is newest: commit and rollback, 8 bytes each, big-endian. */
export function encodeNewest({ commit, rollback }: Newest): Uint8Array {
  const bytes = Buffer.allocUnsafe(16);
  writeTimestamp(bytes, 0, commit);
  writeTimestamp(bytes, 8, rollback);
  return bytes;
}

/** The inverse of `encodeNewest`; of an absent record too. */
export function decodeNewest(bytes: Uint8Array | undefined): Newest {
  if (bytes === undefined) return nothing;
  assert(bytes.length === 16, 'the record of what is newest can be read');
  return { commit: readTimestamp(bytes, 0), rollback: readTimestamp(bytes, 8) };
}

const nothing: Newest = { commit: 0n, rollback: 0n };
