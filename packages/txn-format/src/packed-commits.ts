// Commits as stores hand them to an archive, and as the archive's files have them. One follows the other:
//
//   1 for a put, 0 for a deletion   commit (8)   start (8)   length of the key (4)   length of the value (4)   key   value
import { readTimestamp, writeTimestamp } from './timestamp.ts';

/** What a transaction has made of one key. */
export interface KeyCommit {
  /** As the user has it. */
  readonly key: Uint8Array;
  /** As it is stored; `undefined` for a deletion. */
  readonly value: Uint8Array | undefined;
  readonly commit: bigint;
  readonly start: bigint;
}

const headerBytes = 25;

/** The bytes of commits. */
export function packCommits(commits: readonly KeyCommit[]): Uint8Array {
  let length = 0;
  for (const { key, value } of commits) length += headerBytes + key.length + (value?.length ?? 0);
  const bytes = Buffer.allocUnsafe(length);
  let at = 0;
  for (const { commit, key, start, value } of commits) {
    bytes[at] = value === undefined ? 0 : 1;
    writeTimestamp(bytes, at + 1, commit);
    writeTimestamp(bytes, at + 9, start);
    bytes.writeUInt32BE(key.length, at + 17);
    bytes.writeUInt32BE(value?.length ?? 0, at + 21);
    bytes.set(key, at + headerBytes);
    at += headerBytes + key.length;
    if (value === undefined) continue;
    bytes.set(value, at);
    at += value.length;
  }
  return bytes;
}

/** The inverse of `packCommits`. Keys and values are views of `packed`. @throws {RangeError} for bytes that end within a commit. */
export function unpackCommits(packed: Uint8Array): KeyCommit[] {
  const bytes = Buffer.from(packed.buffer, packed.byteOffset, packed.length);
  const commits: KeyCommit[] = [];
  for (let at = 0; at < bytes.length;) {
    const valueAt = at + headerBytes + bytes.readUInt32BE(at + 17);
    const end = valueAt + bytes.readUInt32BE(at + 21);
    if (end > bytes.length) throw new RangeError('the bytes end within a commit');
    commits.push({
      key: bytes.subarray(at + headerBytes, valueAt),
      value: bytes[at] === 0 ? undefined : bytes.subarray(valueAt, end),
      commit: readTimestamp(bytes, at + 1),
      start: readTimestamp(bytes, at + 9),
    });
    at = end;
  }
  return commits;
}
