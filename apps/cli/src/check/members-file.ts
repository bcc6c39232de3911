import { join } from 'node:path';
import { readCheckedFile } from '@flotilla/runtime';
import type { DataDirectory } from './data-directory.ts';

/** What a node remembers of the scheduler outside any database. */
export interface MembersFile {
  readonly addresses: readonly string[];
  /** How far timestamps were ahead of the clock. */
  readonly timestampLeadMs: number;
}

/** Reads the file `MEMBERS` of a directory. A file that is missing or damaged says nothing. */
export async function readMembersFile({ path }: DataDirectory): Promise<MembersFile> {
  const file = await readCheckedFile(join(path, 'MEMBERS'), (text) => ({ addresses: text.split('\n') }));
  return { addresses: [], timestampLeadMs: 0, ...(file.type === 'read' ? file.record : {}) };
}
