import { mkdtemp, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * The id of the user who owns a database, if this process is root's and would leave files there that this user cannot write to. Any other
 * user writes there only by permissions that the owner has given. The database's own files tell the owner, because the directory itself
 * may be a volume that somebody else has made.
 */
export async function ownerOtherThanRoot(directory: string): Promise<number | undefined> {
  if (process.geteuid?.() !== 0) return undefined;
  const owner = (await stat(join(directory, 'kv')).catch(() => undefined))?.uid;
  if (owner === undefined || owner === 0) return undefined;
  return (await ownerOfNewFiles(directory).catch(() => 0)) === owner ? undefined : owner;
}

/** Some mounts, as those of virtual machines, give every file to one user, whoever has made it. */
async function ownerOfNewFiles(directory: string): Promise<number> {
  const probe = await mkdtemp(join(directory, 'owner-'));
  try {
    return (await stat(probe)).uid;
  } finally {
    await rm(probe, { recursive: true });
  }
}
