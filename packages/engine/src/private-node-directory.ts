import { keepPrivate } from '@flotilla/runtime';

/** What any release puts into the directory of a node or of `open`. */
const folders = /^(kv|log|raft|scheduler|snapshots|history|set-aside|originals-.+|\.flotilla-restoring)$/;
const files = /^((FLOTILLA|COORDINATION|MEMBERS|SESSIONS|UPKEEP|RESTORED|RUNNING|FORCED)(\..+)?|shared2?\.(sock|new))$/;

/** Keeps the machine's other users from the data in the directory of a node or of `open`, and leaves other programs' files there alone. */
export function keepNodeDirectoryPrivate(path: string): Promise<void> {
  return keepPrivate(path, (name) => folders.test(name) || files.test(name));
}
