// Every key that has a lock or a version has a head: the record of the write family under the key itself, without a timestamp.
//
//   form      bytes                                          the key's versions lie
//   pointer   commit (8), rollback (8)                       in the write family, behind the head
//   bare      commit (8), rollback (8), 5                    in the history family
//   full      commit (8), rollback (8), 5, a write record    the newest in the head, the others in the history family
//
// The pointer is the layout before format 5. A key that had one may keep some versions in the write family until they are collected. Each
// version is stored once.
import type { StoredFamily } from '@flotilla/engine';
import { transactionalKeyLength } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { isVersionKey, readTimestamp, versionKeyOf, versionOf, writeTimestamp } from '@flotilla/txn-format';
import type { RecordReader } from '../region-storage.ts';
import { decodeNewest, decodeWrite, encodeNewest, type Newest, type Version } from './write-record.ts';

/** What a head holds besides the newest timestamps, and so where its key's versions lie. */
export type HeadForm = 'pointer' | 'bare' | 'full';

/** A key's head. */
export interface Head extends Newest {
  readonly form: HeadForm;
  /** In a full head: the write record of the newest commit, which is a put or a delete. */
  readonly write?: Uint8Array | undefined;
}

/** Stands for the head of a key that has none. */
export const noHead: Uint8Array = new Uint8Array(0);

const pointerBytes = 16;
const bareBytes = pointerBytes + 1;
const format = 5;
const absent: Head = { commit: 0n, rollback: 0n, form: 'pointer', write: undefined };

/** The bytes of a head. */
export function encodeHead(head: Head): Uint8Array {
  if (head.form === 'pointer') return encodeNewest(head);
  const { write } = head;
  const bytes = Buffer.allocUnsafe(bareBytes + (write?.length ?? 0));
  writeTimestamp(bytes, 0, head.commit);
  writeTimestamp(bytes, 8, head.rollback);
  bytes[pointerBytes] = format;
  if (write !== undefined) bytes.set(write, bareBytes);
  return bytes;
}

/** The inverse of `encodeHead`; of an absent record too. */
export function decodeHead(bytes: Uint8Array | undefined): Head {
  if (bytes === undefined || bytes.length === 0) return absent;
  if (!hasHistoryForm(bytes)) {
    const { commit, rollback } = decodeNewest(bytes);
    return { commit, rollback, form: 'pointer', write: undefined };
  }
  const write = bytes.length > bareBytes ? bytes.subarray(bareBytes) : undefined;
  const commit = readTimestamp(bytes, 0);
  assert(write === undefined || commit > 0n, 'a full head has a commit');
  return { commit, rollback: readTimestamp(bytes, 8), form: write === undefined ? 'bare' : 'full', write };
}

/** The version that a head holds itself; `undefined` unless the head is full. */
export function versionInHead(bytes: Uint8Array): Version | undefined {
  if (bytes.length <= bareBytes || !hasHistoryForm(bytes)) return undefined;
  return { at: readTimestamp(bytes, 0), write: decodeWrite(bytes, bareBytes) };
}

/** Whether a record under a key without a timestamp is a head, and no record of somebody else. */
export function isHead(bytes: Uint8Array): boolean {
  return bytes.length === pointerBytes || hasHistoryForm(bytes);
}

/** The write record of a version that is not in its key's head. */
export function readVersion(
  reader: RecordReader,
  clusterKey: Uint8Array,
  form: HeadForm,
  at: bigint,
): Uint8Array | undefined {
  const key = versionKeyOf(clusterKey, at);
  return (form === 'pointer' ? undefined : reader.get('history', key)) ?? reader.get('write', key);
}

/** The timestamp of the version that a record of the cluster holds, if it holds one. */
export function versionIn(family: StoredFamily, key: Uint8Array, value: Uint8Array): bigint | undefined {
  if (family !== 'write' && family !== 'history') return undefined;
  if (isVersionKey(key)) return versionOf(key);
  const isFull = family === 'write' && transactionalKeyLength(key) === key.length && value.length > bareBytes;
  return isFull && hasHistoryForm(value) ? readTimestamp(value, 0) : undefined;
}

function hasHistoryForm(bytes: Uint8Array): boolean {
  return bytes[pointerBytes] === format;
}
