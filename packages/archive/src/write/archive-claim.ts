import { formatTime, type Random } from '@flotilla/runtime';
import { hasWritten, type KnownArchive } from '../archive-record.ts';
import { type ArchiveView, viewArchive } from '../claim/archive-view.ts';
import { knock, staysSilent } from '../claim/former-writer.ts';
import type { Opening } from '../claim/opening.ts';
import { endsVisibly, type Standing, StandingError, standingOf } from '../claim/standing.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import type { SessionParts } from './session-parts.ts';

/** The right to write the next file. */
export interface Claim {
  /** As the ledger has it now. */
  readonly known: KnownArchive;
  /** The last file that can be read. */
  readonly head: ChangeFileHeader | undefined;
  /** What the operator is told once the database has written that file. */
  readonly note: string | undefined;
  /** The id of the head, if its writer is known to have gone. */
  readonly silentFileId?: string | undefined;
}

/** What the caller of a writer has found out, or has been told by the operator. */
export interface ClaimOptions extends Partial<Opening> {
  readonly takeOver?: string | undefined;
  /** Whether an empty target gets a new archive although the database has written one there. */
  readonly mayBeginAnew?: boolean | undefined;
}

/** For how long the archive's writers had been running in all, before the claim. */
export function steadyMsOf({ head, known }: Pick<Claim, 'head' | 'known'>): number {
  return Math.max(head?.steadyMs ?? 0, known.steadyMs ?? 0);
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
 * Finds out the database's standing, and notes in the ledger from where the database goes on. `makeRoom` is called when the target takes
 * no knock, as a full one does, and `onWait` before the wait for a former writer's silence.
 *
 * @throws {StandingError}; {BackupError} that the target fails with; {UnavailableError} of the ledger.
 */
export async function claimArchive(
  parts: SessionParts,
  options: ClaimOptions,
  { makeRoom, onWait }: { readonly makeRoom: (claim: Claim) => Promise<void>; readonly onWait: () => void },
): Promise<Claim> {
  const { files, ledger, runtime } = parts;
  if (ledger.archiveAt(files.url)?.copyOf === 'trial')
    throw new StandingError('trial', { url: files.url, head: undefined });
  for (let hasSeenLife = false; ; hasSeenLife = true) {
    const view = await viewArchive(files, ledger.record.archives);
    const claim = claimOf(view, parts, options);
    if (claim.isSuccession && view.head?.id !== options.silentFileId) {
      // The sign of life may have been the former writer's close.
      const refusal = hasWritten(ledger.archiveAt(files.url)) ? 'deposed' : 'stillWritten';
      if (hasSeenLife && view.head?.isClosed !== true) throw new StandingError(refusal, view);
      onWait();
      await knock(files, view).catch((error: unknown) => makeRoom(claim).then(() => Promise.reject(error)));
      if (!(await staysSilent(files, view, runtime))) continue;
    }
    await ledger.saveArchive(claim.known);
    return { ...claim, silentFileId: claim.isSuccession ? view.head?.id : undefined };
  }
}

function claimOf(
  view: ArchiveView,
  { isStarting, keepMs, ledger, runtime }: SessionParts,
  { isFresh = false, mayBeginAnew = false, takeOver }: ClaimOptions,
): Claim & { readonly isSuccession: boolean } {
  const { head, url } = view;
  const expected = ledger.archiveAt(url);
  const own = head && ledger.archiveOf(head.archiveId);
  const isMoved = ledger.isMovedFrom(own?.directory);
  const { clusterId } = ledger;
  const found = standingOf(view, {
    clusterId,
    expected,
    known: own,
    isFresh,
    isStarting: isStarting(),
    isMoved,
    takeOver,
  });
  const standing: Standing = found.type === 'vanished' && mayBeginAnew ? { type: 'begins' } : found;
  if (standing.type === 'begins') {
    const known = { archiveId: drawId(runtime.random), url, sequence: 0, fileId: '', nextIds: [] };
    return { known, head, note: beginningNote(url, ledger.record.archives), isSuccession: false };
  }
  if (!('known' in standing)) throw new StandingError(standing.type, view, expected);
  if (standing.type === 'writes' || head === undefined) {
    const note = view.isEmpty ? beginningNote(url, ledger.record.archives) : undefined;
    return { known: standing.known, head, note, isSuccession: false };
  }
  // A former writer that has closed may be opened again, unless it belongs to a deploy without a lasting disk.
  const isInDoubt = standing.type === 'takesOver' || head.answersKnocks !== 'always';
  const isOfDirectory = standing.type === 'succeeds' && head.clusterId === clusterId;
  const leavesWrites = standing.type === 'takesOver' || own?.copyOf === 'moment';
  return {
    known: { ...standing.known, takenWithKeepMs: isInDoubt ? keepMs : undefined },
    head,
    note: isOfDirectory ? movedNote(url) : own && takeoverNote(view, head, leavesWrites),
    isSuccession: standing.type === 'succeeds',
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

function takeoverNote({ url }: ArchiveView, head: ChangeFileHeader, leavesWrites: boolean): string {
  const former = head.isClosed
    ? 'had closed it'
    : endsVisibly(head)
      ? 'no longer answers'
      : 'had not closed it, and has no archive any more if it is still running';
  const time = formatTime(head.mark.timeMs);
  const history = leavesWrites ? `. That database's last state can still be restored, as of ${time}` : '';
  return `This database has taken over the archive ${url} from another database, which ${former}${history}`;
}
