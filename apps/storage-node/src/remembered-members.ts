import { readFile } from 'node:fs/promises';
import { isDialable, type Runtime, replaceFileDurably, untilAborted } from '@flotilla/runtime';
import { memberAddresses } from '@flotilla/scheduler-client';
import type { SchedulerHost } from '@flotilla/server';
import { repeatUntilClosed } from './background-task.ts';
import type { CleanupStack } from './cleanup-stack.ts';
import type { DataDirectory } from './data-directory.ts';

/** How often a node without a member of the scheduler looks whether the members have changed. */
const lookEveryMs = 5_000;

/** Options for keeping the addresses of the scheduler's members on disk. */
export interface RememberOptions {
  readonly cleanup: CleanupStack;
  readonly directory: DataDirectory;
  readonly host: SchedulerHost;
  readonly runtime: Runtime;
}

/** Where members of the scheduler were reached when this node last asked; empty for a node that has not joined a cluster. */
export async function readMembers({ membersPath }: DataDirectory): Promise<string[]> {
  try {
    return (await readFile(membersPath, 'utf8')).split('\n').filter(isDialable);
  } catch {
    return [];
  }
}

/**
 * Keeps the members' addresses on disk while this node has no member that follows a leader, so that its next start finds the cluster when
 * the address that it was given is gone. A sole member at `givenAddress` needs no record.
 */
export function rememberMembers({ cleanup, directory, host, runtime }: RememberOptions, givenAddress?: string): void {
  let remembered = givenAddress;
  const run = async (signal: AbortSignal): Promise<void> => {
    const addresses = memberAddresses((await untilAborted(host.checkMembers(), signal))?.members ?? []);
    if (addresses.length === 0 || addresses.join() === remembered) return;
    await replaceFileDurably(directory.membersPath, `${addresses.join('\n')}\n`);
    remembered = addresses.join();
  };
  const warning = "the addresses of the scheduler's members cannot be saved";
  repeatUntilClosed(
    { name: "saving the addresses of the scheduler's members", warning, pauseMs: lookEveryMs, run },
    cleanup,
    runtime,
  );
}
