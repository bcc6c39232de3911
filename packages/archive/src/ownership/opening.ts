// What happens to a directory before a database with an archive is opened on it.
//
// Invariants:
// - A directory without a database gets one only after the archive has answered that it is empty, or by a restore of its latest state.
// - The latest state is restored only when its writer has closed or has gone silent.
// - Only a copy that has served no call since its restore is ever replaced.
import { Deadline, formatDuration, type Runtime } from '@flotilla/runtime';
import { type ArchiveAccess, ArchiveFiles } from '../archive-files.ts';
import type { KnownArchive } from '../archive-record.ts';
import { BackupError, isBackupError } from '../backup-error.ts';
import { type ArchiveView, viewArchive } from './archive-view.ts';
import { knock, staysSilent } from './former-writer.ts';
import { isUnused, OwnershipError, ownershipStateOf } from './ownership-state.ts';

/** What a directory holds. An `unusedCopy` is of an archive's latest state, and has served no call. */
export type PlaceContent =
  | { readonly type: 'nothing' | 'halfRestored' | 'database' }
  | { readonly type: 'unusedCopy'; readonly known: KnownArchive };

/** The directory of a database. */
export interface DatabasePlace {
  readonly name: string;
  content(): Promise<PlaceContent>;
  /** Puts the archive's latest state in the place of some content. Resolves with false if another process is at work there. */
  restoreLatest(content: PlaceContent): Promise<boolean>;
}

/** How a directory is prepared. */
export interface OpeningOptions {
  readonly access: ArchiveAccess;
  readonly restoresIfEmpty: boolean;
  readonly takeOver: string | undefined;
  /** How long the opening waits for the target's answer, and with `restoresIfEmpty` for the former writer to close. */
  readonly timeoutMs: number;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

/** What the writer of the archive learns from the preparation. */
export interface Opening {
  /** Whether the directory had no database before. */
  readonly isFresh: boolean;
  /** Whether the database is known to have served no call. */
  readonly isUnused: boolean;
  /** The id of a tip whose writer has stayed silent. */
  readonly silentFileId?: string | undefined;
}

const pauseMs = 200;

/**
 * Makes sure that a database may be opened on a directory, and restores the archive there where that is due.
 *
 * @throws {BackupError} `archiveInUse`, `restoreRefused`, or what the target or the restore fails with; the reason of the signal.
 */
export async function prepareOpening(place: DatabasePlace, options: OpeningOptions): Promise<Opening> {
  const { restoresIfEmpty, runtime, signal, timeoutMs } = options;
  const endMs = runtime.clock.monotonicMs() + timeoutMs;
  let isFresh = false;
  let silentFileId: string | undefined;
  let lookedFileId: string | undefined;
  const isGone = async (view: ArchiveView): Promise<boolean> => {
    if (view.tip?.id === lookedFileId) return true;
    const writer = await lookForWriter(view, options);
    if (writer !== 'there') lookedFileId = view.tip?.id;
    if (writer === 'gone') silentFileId = lookedFileId;
    return writer !== 'there';
  };
  // Other processes may be opening the same directory, and each wait may have changed the archive. So every step begins with a look at both.
  while (true) {
    const content = await place.content();
    if (content.type === 'database') return { isFresh: false, isUnused: false };
    if (content.type === 'halfRestored' && !restoresIfEmpty) throw halfRestoredError(place.name);
    isFresh ||= content.type !== 'unusedCopy';
    const view = await withinTimeout(options, (files) => viewArchive(files, 'known' in content ? [content.known] : []));
    const step = stepOf(content, view, options);
    if (step === 'open') return { isFresh, isUnused: true, silentFileId };
    const mayGoOn = typeof step === 'string' && (await isGone(view));
    if ((await place.content()).type !== content.type) continue;
    if (mayGoOn && step === 'succeed') return { isFresh, isUnused: true, silentFileId };
    if (mayGoOn) {
      if (!(await place.restoreLatest(content))) await runtime.timers.sleep(pauseMs, signal);
    } else if (typeof step !== 'string') throw step;
    else if (!(await waitsOn(view, endMs, options))) throw stillWrittenError(content, view, options);
  }
}

/** The error of an `open` on a directory with half a restore. */
function halfRestoredError(directory: string): BackupError {
  const text = `a restore into ${directory} is under way or was stopped; run the restore again, or give the archive the option restore: 'ifEmpty'`;
  return new BackupError('restoreRefused', text);
}

/** `succeed` and `restore` need the former writer to be gone. */
function stepOf(
  content: PlaceContent,
  view: ArchiveView,
  { restoresIfEmpty, takeOver }: OpeningOptions,
): 'open' | 'succeed' | 'restore' | BackupError {
  if (content.type !== 'unusedCopy') {
    if (content.type === 'nothing' && view.isEmpty) return 'open';
    if (content.type === 'nothing' && isUnused(view)) return 'succeed';
    if (restoresIfEmpty) return 'restore';
    const text = `the archive ${view.url} belongs to another database. Two databases never share an archive: choose another place, or give the archive the option restore: 'ifEmpty' to go on with its data`;
    return new BackupError('archiveInUse', text);
  }
  const { known } = content;
  const ownership = ownershipStateOf(view, {
    clusterId: Number.NaN,
    expected: known.url === view.url ? known : undefined,
    known: known.archiveId === view.tip?.archiveId ? known : undefined,
    isFresh: false,
    isStarting: true,
    isMoved: false,
    takeOver,
  });
  if (ownership.type === 'succeeds') return 'succeed';
  if (ownership.type === 'overtaken' || (ownership.type === 'stillWritten' && restoresIfEmpty)) return 'restore';
  const isRefused = ownership.type === 'stillWritten' || ownership.type === 'foreign';
  return isRefused ? new OwnershipError(ownership.type, view) : 'open';
}

/** `unasked` if the target takes no knock, as a full one does. The writer can make room there, and asks again. */
async function lookForWriter(
  view: ArchiveView,
  { access, runtime, signal }: OpeningOptions,
): Promise<'gone' | 'there' | 'unasked'> {
  const files = new ArchiveFiles(access, runtime, signal);
  const hasKnocked = await knock(files, view).then(
    () => true,
    () => false,
  );
  if (!(await staysSilent(files, view, runtime))) return 'there';
  return hasKnocked ? 'gone' : 'unasked';
}

/** Whether another look is due after the former writer has shown a sign of life. The sign may have been its close. */
async function waitsOn(before: ArchiveView, endMs: number, options: OpeningOptions): Promise<boolean> {
  if (options.restoresIfEmpty && options.runtime.clock.monotonicMs() < endMs) return true;
  const { tip } = await withinTimeout(options, (files) => viewArchive(files, []));
  return tip?.isClosed === true && tip.id !== before.tip?.id;
}

function stillWrittenError(content: PlaceContent, view: ArchiveView, options: OpeningOptions): BackupError {
  if (content.type === 'unusedCopy' && !options.restoresIfEmpty) return new OwnershipError('stillWritten', view);
  const waited = options.restoresIfEmpty ? `, which has not closed within ${formatDuration(options.timeoutMs)}` : '';
  const text = `the archive ${view.url} is still written by another database${waited}; close that one first`;
  return new BackupError('archiveInUse', text);
}

/** Asks a target until it answers, or the time is over. */
async function withinTimeout<Result>(
  { access, runtime, signal, timeoutMs }: OpeningOptions,
  ask: (files: ArchiveFiles) => Promise<Result>,
): Promise<Result> {
  using deadline = new Deadline(runtime, { signal, timeoutMs });
  let failure = `the archive ${access.target.url} has not answered`;
  const onFailure = ({ message }: BackupError): void => {
    failure = message;
  };
  try {
    return await ask(new ArchiveFiles(access, runtime, deadline.signal, { forMs: timeoutMs, onFailure }));
  } catch (cause) {
    signal.throwIfAborted();
    if (!deadline.signal.aborted && !isBackupError(cause, 'archiveUnavailable')) throw cause;
    const text = `${failure}. After ${formatDuration(timeoutMs)} the database is not opened, since the archive may hold later data than its directory`;
    throw new BackupError('archiveUnavailable', text, { cause });
  }
}
