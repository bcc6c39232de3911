// The cursor of a watch is a place in the order of changes, which is by version and then by key.
//
//   behind a commit     its version
//   within a commit     its version, a dot, and the base64url of the last key that was given, without the collection's prefix
import { parseVersion, type Timestamps } from '../entries/version.ts';

/** The place behind a commit, or with `key` behind that key's change. */
export interface WatchPlace extends Timestamps {
  readonly key?: Uint8Array;
}

/** The place among the present entries. As a version it lies in the future, so a watch that resumes from it is reset. */
export const amongEntries = 'f'.repeat(32);

/** The cursor of a change that is not the last of its commit. */
export function cursorWithin(version: string, key: Uint8Array): string {
  return `${version}.${Buffer.from(key).toString('base64url')}`;
}

/** @throws {TransactionError} with code `invalidArgument` for what is neither a cursor nor a version. */
export function parseWatchCursor(after: unknown): WatchPlace {
  const [, version, key] = (typeof after === 'string' && /^(\w{32})\.([\w-]*)$/.exec(after)) || [];
  if (key === undefined) return parseVersion('after', after);
  return { ...parseVersion('after', version), key: Buffer.from(key, 'base64url') };
}

/** Gives a change its cursor. The cursor is no part of the change's content, which programs compare, store and send. */
export function withCursor<Change extends object>(
  change: Change,
  cursor: string,
): Change & { readonly cursor: string } {
  return Object.defineProperty(change, 'cursor', { value: cursor }) as Change & { readonly cursor: string };
}
