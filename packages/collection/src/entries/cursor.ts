// A cursor is the base64url of a checksum (6 bytes) and a place. The checksum covers a scope too, such as the prefix of a collection, and so
// tells a damaged or foreign cursor. It is no signature. A forged cursor is harmless, since a place can only narrow the range of the call.
import { createHash } from 'node:crypto';
import { invalid, shown } from '../call-options.ts';

const checksumBytes = 6;

/** The cursor of a place. */
export function cursorOf(scope: Uint8Array, place: Uint8Array): string {
  const hash = createHash('sha256').update(`${scope.length} `).update(scope).update(place);
  return Buffer.concat([hash.digest().subarray(0, checksumBytes), place]).toString('base64url');
}

/** The inverse of `cursorOf`, also for a cursor of the `former` scope. @throws {TransactionError} with code `invalidArgument`. */
export function placeIn(scope: Uint8Array, cursor: string, maxBytes: number, former?: Uint8Array): Buffer {
  const place = Buffer.from(cursor.slice(0, 2 * (checksumBytes + maxBytes)), 'base64url').subarray(checksumBytes);
  const fits = (one: Uint8Array | undefined) => one !== undefined && cursorOf(one, place) === cursor;
  if (place.length > maxBytes || !(fits(scope) || fits(former))) throw damagedCursor(cursor);
  return place;
}

/** The error for a cursor that no page of this scope has given. */
export function damagedCursor(cursor: string): Error {
  return invalid(`cursor: ${shown(cursor)} is damaged, or comes from another collection or index, or another orderBy`);
}
