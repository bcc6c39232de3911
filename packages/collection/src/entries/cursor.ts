// A cursor is the base64url of a checksum (6 bytes) and a place. The checksum covers a scope too, such as the prefix of a collection, and so
// tells a damaged or foreign cursor. It is no signature. A forged cursor is harmless, since a place can only narrow the range of the call.
import { createHash } from 'node:crypto';
import { invalid, shown } from '../call-options.ts';

const checksumBytes = 6;

/** The scopes of a range's cursors. */
export interface CursorScopes {
  /** That of new cursors. */
  readonly own: Uint8Array;
  /** Others whose places are the same. */
  readonly alike?: readonly Uint8Array[];
  /** That of an index's rows before they moved. */
  readonly outdated?: Uint8Array;
}

/** The cursor of a place. */
export function cursorOf(scope: Uint8Array, place: Uint8Array): string {
  const hash = createHash('sha256').update(`${scope.length} `).update(scope).update(place);
  return Buffer.concat([hash.digest().subarray(0, checksumBytes), place]).toString('base64url');
}

/** The inverse of `cursorOf`. @throws {TransactionError} with code `invalidArgument`. */
export function placeIn({ alike = [], outdated, own }: CursorScopes, cursor: string, maxBytes: number): Buffer {
  const place = Buffer.from(cursor.slice(0, 2 * (checksumBytes + maxBytes)), 'base64url').subarray(checksumBytes);
  const fits = (one: Uint8Array | undefined) => one !== undefined && cursorOf(one, place) === cursor;
  if (place.length <= maxBytes && (fits(own) || alike.some(fits))) return place;
  if (!fits(outdated)) throw damagedCursor(cursor);
  throw invalid(`cursor: ${shown(cursor)} comes from before an upgrade that moved the rows of the index; begin again`);
}

/** The error for a cursor that no page of this scope has given. */
export function damagedCursor(cursor: string): Error {
  return invalid(`cursor: ${shown(cursor)} is damaged, or comes from another collection or index, or another orderBy`);
}
