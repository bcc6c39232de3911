import type { PrefixState } from './acknowledged-prefix.ts';
import type { LoadCheckpoint, LoadTarget } from './checkpoint.ts';
import { PrefixFingerprint } from './prefix-fingerprint.ts';
import { grouped } from './progress.ts';
import type { TextInput } from './text-input.ts';

/** The state of a load that begins at the first line. */
export const freshStart: PrefixState = { line: 0, offset: 0, records: 0, skipped: 0 };

/**
 * Finds the offset at which to resume a file in its target, and advances `fingerprint` to it; `undefined` if the load has to start over.
 * Reports the result through `note`, because a user must know why a load does not begin where they expect.
 */
export async function findResumePoint(
  input: TextInput,
  checkpoint: LoadCheckpoint,
  { clusterId, collection, reading }: LoadTarget,
  fingerprint: PrefixFingerprint,
  note: (text: string) => void,
): Promise<PrefixState | undefined> {
  const path = input.name;
  if (checkpoint.clusterId !== clusterId) {
    note(`starting over: the earlier load of ${path} went into cluster ${checkpoint.clusterId}, this is ${clusterId}`);
    return undefined;
  }
  if (checkpoint.collection !== collection) {
    const earlier = checkpoint.collection === undefined ? 'the raw keys' : `collection ${checkpoint.collection}`;
    note(`starting over: the earlier load of ${path} went into ${earlier}`);
    return undefined;
  }
  if (checkpoint.reading !== undefined && checkpoint.reading !== reading) {
    note(`starting over: the earlier load read ${path} with ${checkpoint.reading}, this one with ${reading}`);
    return undefined;
  }
  const { line, offset, records, skipped } = checkpoint;
  if ((await new PrefixFingerprint(input).advanceTo(offset)) !== checkpoint.fingerprint) {
    note(`starting over: the first ${grouped(line)} lines of ${path} have changed since they were loaded`);
    return undefined;
  }
  await fingerprint.advanceTo(offset);
  note(`resuming behind line ${grouped(line)} of ${path} (--restart begins at the first line)`);
  return { line, offset, records, skipped };
}
