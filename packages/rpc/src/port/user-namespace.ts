// Linux gives a socket's user as the reader's user namespace maps it. All users that the namespace lacks get one and the same id, the
// overflow id, which therefore names nobody in particular. Source: user_namespaces(7), "Unmapped user and group IDs".
import { readFile } from 'node:fs/promises';
import { hasCode } from '@flotilla/runtime';

/** What the ids of users mean to this process. */
export interface UserNamespace {
  /** The id that stands for every user outside the namespace; `undefined` if it maps all users. */
  readonly overflowId: number | undefined;
  /** The id that the root of the parent namespace has here, if it has one. */
  readonly outerRootId: number | undefined;
}

const allIds = 2 ** 32 - 1;
const defaultOverflowId = '65534';

/** The user namespace of this process. @throws when a file cannot be read now, as without a free file descriptor. */
export async function readUserNamespace(): Promise<UserNamespace> {
  // A kernel without user namespaces has no map.
  const map = await textOr('/proc/self/uid_map', `0 0 ${allIds}`);
  const ranges = Array.from(map.matchAll(/(\d+) +(\d+) +(\d+)/g), ([, inner, outer, count]) => ({
    inner: Number(inner),
    outer: Number(outer),
    count: Number(count),
  }));
  const isComplete = ranges.reduce((sum, { count }) => sum + count, 0) === allIds;
  return {
    overflowId: isComplete ? undefined : Number(await textOr('/proc/sys/kernel/overflowuid', defaultOverflowId)),
    outerRootId: ranges.find(({ outer }) => outer === 0)?.inner,
  };
}

function textOr(path: string, missing: string): Promise<string> {
  return readFile(path, 'latin1').catch((error: unknown) => {
    if (!hasCode(error, 'ENOENT', 'EACCES', 'EPERM', 'ERR_ACCESS_DENIED')) throw error;
    return missing;
  });
}
