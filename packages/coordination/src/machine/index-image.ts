// The index up to a revision, as bytes. Numbers are little-endian.
//
//   image    format (u8)   revision (f64)   changes, in the order of their keys
//   change   revision (f64)   create revision (f64)   version (f64)   lease (i64)   sub (u32)   bytes of the record (u32)   bytes of the key (u32)   key
import { asBuffer } from '@flotilla/protocol';
import { endOfKeys, type KeyHistory, type KeyIndex, type KeyText, type Version } from './key-index.ts';
import { sortInSteps } from './sort-in-steps.ts';
import type { Steps } from './steps.ts';

const format = 1;
const headerBytes = 9;
const changeBytes = 44;
/** The bytes that one step writes or reads. */
const pieceBytes = 256 * 1024;

/** A change with its key. */
export interface ImagedChange {
  readonly key: KeyText;
  readonly version: Version;
}

/** Writes the image in pieces. It may or may not have the changes that are purged between its steps. */
export function* writeImage(index: KeyIndex, revision: number): Steps<Uint8Array[]> {
  const histories: KeyHistory[] = [];
  yield* index.walk({ start: '', end: endOfKeys }, (history) => void histories.push(history));
  const pieces: Uint8Array[] = [];
  let piece = Buffer.allocUnsafe(pieceBytes);
  let at = piece.writeDoubleLE(revision, piece.writeUInt8(format));
  for (const { key, versions } of histories) {
    for (const version of versions) {
      if (version.revision > revision) break;
      if (at + changeBytes + key.length > piece.length) {
        pieces.push(piece.subarray(0, at));
        piece = Buffer.allocUnsafe(Math.max(pieceBytes, changeBytes + key.length));
        at = 0;
        yield;
      }
      at = piece.writeDoubleLE(version.revision, at);
      at = piece.writeDoubleLE(version.createRevision, at);
      at = piece.writeDoubleLE(version.version, at);
      at = piece.writeBigInt64LE(version.lease, at);
      at = piece.writeUInt32LE(version.sub, at);
      at = piece.writeUInt32LE(version.bytes, at);
      at = piece.writeUInt32LE(key.length, at);
      at += piece.write(key, at, 'latin1');
    }
  }
  return [...pieces, piece.subarray(0, at)];
}

/** The revision up to which an image has the changes; `undefined` for an image of another format. */
export function revisionOfImage(image: Uint8Array): number | undefined {
  return image[0] === format ? asBuffer(image).readDoubleLE(1) : undefined;
}

/** The changes of an image, in the order of the history. */
export function* readImage(image: Uint8Array): Steps<ImagedChange[]> {
  const bytes = asBuffer(image);
  const view = new DataView(image.buffer, image.byteOffset, image.length);
  // A number that was read as a float would take 16 bytes of the heap, however small it is.
  const wholeAt = (at: number): number => Math.trunc(view.getFloat64(at, true));
  const changes: ImagedChange[] = [];
  for (let at = headerBytes, stepStart = 0; at < bytes.length;) {
    const version: Version = {
      revision: wholeAt(at),
      sub: view.getUint32(at + 32, true),
      createRevision: wholeAt(at + 8),
      version: wholeAt(at + 16),
      lease: view.getBigInt64(at + 24, true) || 0n,
      bytes: view.getUint32(at + 36, true),
      record: undefined,
    };
    const end = at + changeBytes + view.getUint32(at + 40, true);
    changes.push({ key: bytes.toString('latin1', at + changeBytes, end), version });
    at = end;
    if (at - stepStart < pieceBytes) continue;
    stepStart = at;
    yield;
  }
  return yield* sortInSteps(
    changes,
    ({ version: left }, { version: right }) => left.revision - right.revision || left.sub - right.sub,
  );
}
