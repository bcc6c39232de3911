// An idle writer uploads nothing, and so looks like one that is lost. Whoever wants to succeed it therefore knocks: it leaves an empty file
// that is named after the tip. A writer that answers knocks looks for that file every two seconds, and answers with a new tip.
//
// Silence is only evidence. A writer that was merely slow finds its next number taken, and is deposed.
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import type { ArchiveFiles } from '../archive-files.ts';
import { knockFileOf } from '../format/file-names.ts';
import type { ArchiveView } from './archive-view.ts';

/** How often a writer looks for a knock. Writers and their successors rely on each other's values, so these are no options. */
export const knockLookMs = 2_000;
/** How long a successor waits for a file: from a writer that answers knocks, and from one that uploads each second while it is busy. */
const silenceMs = { afterKnock: 7_000, withoutKnock: 3_000 };

/** Leaves a knock, if the tip's writer would look for one. @throws {BackupError} what the target fails with. */
export async function knock(files: ArchiveFiles, { tip, last }: ArchiveView): Promise<void> {
  if (tip?.answersKnocks !== undefined && !tip.isClosed) await files.create(knockFileOf(last), new Uint8Array(0));
}

/**
 * Whether the tip stays the last file for as long as its writer would need for another. The caller has knocked. A knock that was not
 * answered stays, for a writer that wakes up later.
 *
 * @throws {BackupError} what the target fails with.
 */
export async function staysSilent(
  files: ArchiveFiles,
  { tip, last }: ArchiveView,
  { clock, timers }: Runtime,
): Promise<boolean> {
  if (tip === undefined || tip.isClosed) return true;
  const hasKnocked = tip.answersKnocks !== undefined;
  const endMs = clock.monotonicMs() + (hasKnocked ? silenceMs.afterKnock : silenceMs.withoutKnock);
  // Only a look that begins after the time can show that the writer was silent throughout.
  const writer = await poll({ timers }, { policy: retryPolicies.outage, signal: files.signal }, async (look) => {
    if (look === 1) return undefined;
    const isOver = clock.monotonicMs() >= endMs;
    return (await files.sequences(last + 1)).length > 0 ? 'there' : isOver && 'silent';
  });
  if (writer === 'there' && hasKnocked) await files.remove(knockFileOf(last)).catch(() => {});
  return writer === 'silent';
}
