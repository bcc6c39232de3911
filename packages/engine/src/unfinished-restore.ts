// A restore makes its database in a workplace, and moves it to its directory once it is whole. The workplace lies inside a directory that
// exists, which may be a mount, and otherwise beside the directory's name.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { nodeFormats } from './directory-marker.ts';
import { hasFormerMarker } from './directory-migrations.ts';

/** The workplace, the file in it that exists while the database is being moved, and the note of a copy that has served no call yet. */
export const restoreNames = { workplace: '.flotilla-restoring', moving: 'MOVING', unused: 'RESTORED' } as const;

/** Whether a directory has the marker of a database, of any release. */
export function hasMarker(directory: string): boolean {
  const { markerName } = nodeFormats;
  return (
    hasFormerMarker(directory) || [markerName, `${markerName}.copy`].some((name) => existsSync(join(directory, name)))
  );
}

/** Why no database may be opened or made in a directory: a restore into it has not ended. `undefined` if there is no such restore. */
export function unfinishedRestoreOf(directory: string): string | undefined {
  const path = resolve(directory);
  const inside = join(path, restoreNames.workplace);
  const isMoving = existsSync(join(inside, restoreNames.moving));
  if (!isMoving && hasMarker(path)) return undefined;
  const workplace = [inside, path + restoreNames.workplace].find((one) => existsSync(one));
  if (workplace === undefined) return undefined;
  const otherwise = isMoving ? '' : `, or remove ${workplace} to begin with an empty database`;
  return `a restore into this directory is under way or was stopped; run the restore again${otherwise}`;
}
