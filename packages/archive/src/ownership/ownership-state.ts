// Who may write an archive. This file decides it, from what a database knows and from the archive's last file, the tip.
//
// Files of changes are numbered, and are written only if their name is free. So of two databases that go on from one tip, one succeeds,
// and the other finds a new tip and is judged again. A chain of files is a timeline: a database that takes an archive begins a new chain
// with a full backup, and changes no earlier file.
//
//   the database       the archive                                                  ownership state
//   never had it       is empty                                                     begins
//                      was begun by a database that never served a call             succeeds, if this one is as new
//                      has other files                                              foreign
//   has written it     has this database's file as its tip                          writes
//                      the same, but the directory is a copy or was moved           succeeds
//                      went on with a restored database that has written nothing    succeeds, while the database is starting
//                      has another database's file as its tip otherwise             deposed
//                      is empty                                                     vanished
//   is a copy          has no change that the copy lacks                            succeeds
//                      has later changes, and their writer may be running           stillWritten
//                      has later changes, and the copy is of the latest state       overtaken
//                      has later changes, and the copy is of an earlier moment      succeeds
//   is a trial copy    whatever it has                                              trial
//
// A database that `succeeds` first makes sure that the former writer has gone (`former-writer.ts`), and says that it has taken the archive.
// The operator overrules `deposed`, `overtaken`, `stillWritten` and `vanished` by naming the timeline. The name is good for one takeover, so
// an option that was left in a program does nothing.
//
// Invariants:
// - A write leaves the archive's latest state only if somebody has asked for an earlier moment, or has named the timeline.
// - A database knows its own tip: it notes the id of each file before it sends the file. A copy of its directory knows the tip of the
//   time of copying. Every writer begins with a file of its own, so the copy is deposed once the original has been opened again.
// - No ownership state depends on the time of day.
import type { KnownArchive } from '../archive-record.ts';
import { BackupError } from '../backup-error.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import type { ArchiveView } from './archive-view.ts';
import { type Refusal, type RefusedView, refusalText } from './refusal-text.ts';

/** What a database may do with an archive. `known` is what the database has to note before it writes. */
export type OwnershipState =
  | { readonly type: 'begins' }
  | { readonly type: 'writes' | 'succeeds' | 'takesOver'; readonly known: KnownArchive }
  | { readonly type: Refusal };

/** A database that wants to write an archive. */
export interface Applicant {
  readonly clusterId: number;
  /** What it knows of the archive at this place, and of the archive that the tip belongs to. Mostly both are the same. */
  readonly expected: KnownArchive | undefined;
  readonly known: KnownArchive | undefined;
  /** Whether its directory has just been made. */
  readonly isFresh: boolean;
  /** Whether it has served no call since it was opened, or since the archive was ordered. */
  readonly isStarting: boolean;
  /** Whether its directory is not the one from which it last wrote the archive. */
  readonly isMoved: boolean;
  /** The timeline that the operator has named. */
  readonly takeOver: string | undefined;
}

/** A refusal as an error. */
export class OwnershipError extends BackupError {
  readonly refusal: Refusal;

  constructor(refusal: Refusal, view: RefusedView, expected?: KnownArchive) {
    const timeline = refusal === 'vanished' ? emptyTimelineOf(expected) : view.tip && timelineOf(view.tip);
    super(refusal === 'vanished' ? 'archiveUnavailable' : 'archiveInUse', refusalText(refusal, view, timeline));
    this.refusal = refusal;
  }
}

/** Whether a failure says that another database has taken the archive. Its message tells by itself what the archive lacks. */
export function isDeposed(error: unknown): error is OwnershipError {
  return error instanceof OwnershipError && error.refusal === 'deposed';
}

/** Applies the table above. */
export function ownershipStateOf(view: ArchiveView, applicant: Applicant): OwnershipState {
  const { expected, known, takeOver } = applicant;
  const { tip, last, url } = view;
  if (expected?.copyOf === 'trial' || known?.copyOf === 'trial') return { type: 'trial' };
  if (view.isEmpty) {
    if (expected === undefined || takeOver === emptyTimelineOf(expected)) return { type: 'begins' };
    return expected.sequence === 0 ? { type: 'writes', known: expected } : { type: 'vanished' };
  }
  if (tip === undefined) {
    const isOwn = expected !== undefined && last <= expected.sequence + 1;
    return isOwn ? { type: 'writes', known: afterLoss(expected, view) } : { type: 'foreign' };
  }
  if (known === undefined) {
    if (!applicant.isFresh || !isUnused(view)) return { type: 'foreign' };
    return { type: 'succeeds', known: { ...atTip(view, tip), formerClusterId: tip.clusterId } };
  }
  const ownership = ownershipStateAt(view, tip, known, applicant);
  if ('known' in ownership || takeOver !== timelineOf(tip)) return ownership;
  return { type: 'takesOver', known: { ...known, ...atTip(view, tip), url } };
}

/** Whether the archive holds no data: its database was new, and got no further than the first file. */
export function isUnused({ hasFullBackups, tip }: ArchiveView): boolean {
  const isBare = tip?.changeFiles === 0 && !tip.hasRawKeys && tip.fullBackup === undefined;
  return isBare && tip.isFresh === true && !hasFullBackups;
}

/** Whether a writer that stays silent is known to have gone. Otherwise it may merely be idle. */
export function endsVisibly(tip: ChangeFileHeader): boolean {
  return tip.answersKnocks === 'always' || tip.answersKnocks === 'whileRunning';
}

function ownershipStateAt(
  view: ArchiveView,
  tip: ChangeFileHeader,
  known: KnownArchive,
  applicant: Applicant,
): OwnershipState {
  const { clusterId, isMoved, isStarting } = applicant;
  const { last, url } = view;
  const hasLaterWrites = view.divergence?.hasLaterWrites ?? true;
  const isOwn = tip.clusterId === clusterId;
  const isCopy = !isOwn && known.formerClusterId !== undefined;
  const goesOn = (from: KnownArchive): OwnershipState =>
    isCopy ? { type: 'succeeds', known: from } : { type: isMoved ? 'succeeds' : 'writes', known: withoutOrigin(from) };
  const followed = { ...known, ...atTip(view, tip) };
  if (!isOwn && !isCopy) {
    const hasEnded = tip.sequence === last && (tip.isClosed || endsVisibly(tip));
    return isStarting && !isMoved && hasEnded && !hasLaterWrites
      ? { type: 'succeeds', known: followed }
      : { type: 'deposed' };
  }
  if (tip.sequence === last && tip.id === known.fileId) return goesOn({ ...known, url });
  if (tip.sequence === last && known.nextIds.includes(tip.id)) return goesOn({ ...followed, position: known.position });
  const isBehindKnown = tip.sequence < known.sequence || tip.id === known.fileId;
  if (isBehindKnown && last <= known.sequence + 1) return goesOn(afterLoss(known, view));
  if (!isCopy) return { type: 'deposed' };
  if (!tip.isClosed && !endsVisibly(tip) && hasLaterWrites) return { type: 'stillWritten' };
  return hasLaterWrites && known.copyOf !== 'moment' ? { type: 'overtaken' } : goesOn(followed);
}

function atTip({ last, url }: ArchiveView, { archiveId, id }: ChangeFileHeader): KnownArchive {
  return { archiveId, url, sequence: last, fileId: id, nextIds: [], position: undefined };
}

/** The last files were lost or damaged. Their numbers are not used again, so that readers see the loss. */
function afterLoss(known: KnownArchive, { last, url }: ArchiveView): KnownArchive {
  const nextIds = last > known.sequence ? [] : known.nextIds;
  return { ...known, url, sequence: Math.max(known.sequence, last), nextIds, position: undefined };
}

function withoutOrigin(known: KnownArchive): KnownArchive {
  return { ...known, formerClusterId: undefined, copyOf: undefined };
}

function timelineOf({ archiveId, chain }: Pick<ChangeFileHeader, 'archiveId' | 'chain'>): string {
  return `${archiveId.slice(0, 8)}-${chain}`;
}

/** The name by which the operator confirms that an archive has gone for good. */
function emptyTimelineOf(expected: KnownArchive | undefined): string | undefined {
  return expected && timelineOf({ archiveId: expected.archiveId, chain: 0 });
}
