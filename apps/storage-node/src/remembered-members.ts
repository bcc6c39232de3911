import { readFile } from 'node:fs/promises';
import { isDialable, replaceFileDurably } from '@flotilla/runtime';
import type { DataDirectory } from './data-directory.ts';

/** Where members of the scheduler were reached when this node last asked; empty for a node that has not joined a cluster. */
export async function readMembers({ membersPath }: DataDirectory): Promise<string[]> {
  try {
    return (await readFile(membersPath, 'utf8')).split('\n').filter(isDialable);
  } catch {
    return [];
  }
}

/** Keeps where members are reached, so that the node finds its cluster again when the one that it joined through is gone. */
export async function rememberMembers({ membersPath }: DataDirectory, addresses: readonly string[]): Promise<void> {
  await replaceFileDurably(membersPath, `${addresses.join('\n')}\n`);
}
