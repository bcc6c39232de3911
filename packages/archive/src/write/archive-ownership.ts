import { formatTime, type Random } from '@flotilla/runtime';
import { hasWritten, type KnownArchive } from '../archive-record.ts';
import { defaultKeepMs } from '../archive-settings.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import { type ArchiveView, viewArchive } from '../ownership/archive-view.ts';
import { knock, staysSilent } from '../ownership/former-writer.ts';
import type { Opening } from '../ownership/opening.ts';
import { endsVisibly, OwnershipError, type OwnershipState, ownershipStateOf } from '../ownership/ownership-state.ts';
import { BackupShelf } from './backup-shelf.ts';
import type { SessionParts } from './session-parts.ts';

/** The right to write the next file. */
export interface Ownership {
  /** As the ledger has it now. */
  readonly known: KnownArchive & { readonly keepMs: number };
  /** The last file that can be read. */
  readonly tip: ChangeFileHeader | undefined;
  /** What the operator is told once the database has written that file. */
  readonly note: string | undefined;
  /** The id of the tip, if its writer is known to have gone. */
  readonly silentFileId?: string | undefined;
}

/** What the caller of a writer has found out, or has been told by the operator. */
export interface AcquireOptions extends Partial<Opening> {
  readonly takeOver?: string | undefined;
  /** Whether an empty target gets a new archive although the database has written one there. */
  readonly mayBeginAnew?: boolean | undefined;
}

/** For how long the archive's writers had been running in all, before this one acquired it. */
export function steadyMsOf({ tip, known }: Pick<Ownership, 'tip' | 'known'>): number {
  return Math.max(tip?.steadyMs ?? 0, known.steadyMs ?? 0);
}

/** 16 hexadecimal digits. */
export function drawId(random: Random): string {
  const half = (): string =>
    random
      .integer(0, 2 ** 32)
      .toString(16)
      .padStart(8, '0');
  return half() + half();
}

/**
 * Finds out the database's ownership state, and notes in the ledger from where the database goes on. `makeRoom` is called when the target takes
 * no knock, as a full one does, and `onWait` before the wait for a former writer's silence.
 *
 * @throws {OwnershipError}; {BackupError} that the target fails with; {UnavailableError} of the ledger.
 */
export async function acquireArchive(
  parts: SessionParts,
  options: AcquireOptions,
  { makeRoom, onWait }: { readonly makeRoom: (ownership: Ownership) => Promise<void>; readonly onWait: () => void },
): Promise<Ownership> {
  const { files, ledger, runtime } = parts;
  if (ledger.archiveAt(files.url)?.copyOf === 'trial')
    throw new OwnershipError('trial', { url: files.url, tip: undefined });
  for (let hasSeenLife = false; ; hasSeenLife = true) {
    const view = await viewArchive(files, ledger.record.archives);
    const keepMs = parts.givenKeepMs ?? (await storedKeepMs(view, parts)) ?? defaultKeepMs;
    const found = ownershipOf(view, parts, options, keepMs);
    const ownership = { ...found, known: { ...found.known, keepMs } };
    if (ownership.isSuccession && view.tip?.id !== options.silentFileId) {
      // The sign of life may have been the former writer's close.
      const refusal = hasWritten(ledger.archiveAt(files.url)) ? 'deposed' : 'stillWritten';
      if (hasSeenLife && view.tip?.isClosed !== true) throw new OwnershipError(refusal, view);
      onWait();
      await knock(files, view).catch((error: unknown) => makeRoom(ownership).then(() => Promise.reject(error)));
      if (!(await staysSilent(files, view, runtime))) continue;
    }
    await ledger.saveArchive(ownership.known);
    return { ...ownership, silentFileId: ownership.isSuccession ? view.tip?.id : undefined };
  }
}

/**
 * The `keep` that the archive's last writer has had, or this database, whichever is longer. So a copy with a short `keep` does not shorten
 * that of a database which takes its archive back.
 */
async function storedKeepMs(
  { isEmpty, tip, url }: ArchiveView,
  { files, ledger }: SessionParts,
): Promise<number | undefined> {
  const stored = [tip?.keepMs, ledger.archiveAt(url)?.keepMs];
  if (!isEmpty && tip?.keepMs === undefined) {
    const shelf = new BackupShelf(files);
    for (const name of await shelf.names()) stored.push((await shelf.manifestOf(name))?.keepMs);
  }
  const keepsMs = stored.filter((keepMs) => keepMs !== undefined);
  return keepsMs.length === 0 ? undefined : Math.max(...keepsMs);
}

function ownershipOf(
  view: ArchiveView,
  { isStarting, ledger, runtime }: SessionParts,
  { isFresh = false, mayBeginAnew = false, takeOver }: AcquireOptions,
  keepMs: number,
): Omit<Ownership, 'known'> & { readonly known: KnownArchive; readonly isSuccession: boolean } {
  const { tip, url } = view;
  const expected = ledger.archiveAt(url);
  const own = tip && ledger.archiveOf(tip.archiveId);
  const isMoved = ledger.isMovedFrom(own?.directory);
  const { clusterId } = ledger;
  const found = ownershipStateOf(view, {
    clusterId,
    expected,
    known: own,
    isFresh,
    isStarting: isStarting(),
    isMoved,
    takeOver,
  });
  const ownership: OwnershipState = found.type === 'vanished' && mayBeginAnew ? { type: 'begins' } : found;
  if (ownership.type === 'begins') {
    const known = { archiveId: drawId(runtime.random), url, sequence: 0, fileId: '', nextIds: [] };
    return { known, tip, note: beginningNote(url, ledger.record.archives), isSuccession: false };
  }
  if (!('known' in ownership)) throw new OwnershipError(ownership.type, view, expected);
  if (ownership.type === 'writes' || tip === undefined) {
    const note = view.isEmpty ? beginningNote(url, ledger.record.archives) : undefined;
    return { known: ownership.known, tip, note, isSuccession: false };
  }
  // A former writer that has closed may be opened again, unless it belongs to a deploy without a lasting disk.
  const isInDoubt = ownership.type === 'takesOver' || tip.answersKnocks !== 'always';
  const isOfDirectory = ownership.type === 'succeeds' && tip.clusterId === clusterId;
  const leavesWrites = ownership.type === 'takesOver' || own?.copyOf === 'moment';
  return {
    known: { ...ownership.known, takenWithKeepMs: isInDoubt ? keepMs : undefined },
    tip,
    note: isOfDirectory ? movedNote(url) : own && takeoverNote(view, tip, leavesWrites),
    isSuccession: ownership.type === 'succeeds',
  };
}

function beginningNote(url: string, archives: readonly KnownArchive[]): string | undefined {
  const former = archives.find(({ sequence }) => sequence > 0);
  const where = former?.url === url ? 'is no longer there' : `was ${former?.url || 'elsewhere'}`;
  return former && `The database has begun a new archive at ${url}; its former archive ${where}`;
}

function movedNote(url: string): string {
  return `The directory of this database is a copy or was moved, and has taken over the archive ${url}. If the original directory is still in use, that database has no archive any more. For tests and staging, restore the archive with the option trial`;
}

function takeoverNote({ url }: ArchiveView, tip: ChangeFileHeader, leavesWrites: boolean): string {
  const former = tip.isClosed
    ? 'had closed it'
    : endsVisibly(tip)
      ? 'no longer answers'
      : 'had not closed it, and has no archive any more if it is still running';
  const time = formatTime(tip.mark.timeMs);
  const history = leavesWrites ? `. That database's last state can still be restored, as of ${time}` : '';
  return `This database has taken over the archive ${url} from another database, which ${former}${history}`;
}
