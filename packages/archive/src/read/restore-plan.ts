import { formatTime } from '@flotilla/runtime';
import { earlierOf, lastTimestampAt, leadOf } from '@flotilla/txn-format';
import { BackupError, isBackupError } from '../backup-error.ts';
import type { ChangeFileHeader, Manifest, Mark } from '../format/file-content.ts';
import { type ArchiveCatalog, isUpTo, type Moment } from './archive-catalog.ts';
import { type Era, erasOf, wholeArchive } from './clock-eras.ts';
import { unlessDamaged } from './last-file.ts';

/** The files that make the database as of one moment: a full backup, and the changes from its base up to `last`. */
export interface RestorePlan {
  readonly manifest: Manifest;
  readonly last: ChangeFileHeader;
  /** The commits up to this timestamp count, and coordination's changes up to `lastMark`. So do the changes of raw keys. */
  readonly upTo: bigint;
  readonly lastMark: Mark;
  /** The Unix time of the moment. It is earlier than the one that was asked for if the archive ends before that, or cannot place it. */
  readonly timeMs: number;
  /** Whether the archive has later changes, which no complete full backup goes with. */
  readonly leavesChangesOut: boolean;
  /** What a wrong clock keeps the archive from knowing, as a sentence without its full stop. */
  readonly doubt?: string | undefined;
}

/** A moment, and the times from which clocks have run after the moment's era. Any time of the era after one of them may have been wrong. */
interface Search extends Moment {
  readonly laterStartsMs: readonly number[];
}

/** The clocks of two machines may differ by this much. */
export const clockMarginMs = 60_000;
/** Between two marks, the lead of the timestamps over the clock shrinks by this share of the time at most, give or take the tolerance. */
const shrinkShare = 0.1;
const leadToleranceMs = 500;

/**
 * Plans the restore to a Unix time, or with `Infinity` to the latest. An earlier full backup stands in for one that is known to be damaged.
 * A time that the writer's clock has shown twice means the later occasion. A time that it has skipped means the last mark before the step.
 *
 * @throws {BackupError} `noSuchTime`, or `backupDamaged` for a file that the time needs.
 */
export async function planRestore(catalog: ArchiveCatalog, atMs: number, nowMs: number): Promise<RestorePlan> {
  if (atMs === Number.POSITIVE_INFINITY) return planIn(catalog, { era: wholeArchive, atMs, laterStartsMs: [] });
  const eras = await erasOf(catalog);
  const latest = eras.at(-1) as Era;
  const found: (Search & { readonly plan: RestorePlan })[] = [];
  let refusal: unknown;
  for (const era of erasFor(eras, atMs, nowMs)) {
    const laterMs = eras.filter(({ first }) => first > era.first).map(({ fromMs }) => fromMs);
    const search = { era, atMs, laterStartsMs: [...laterMs, nowMs + clockMarginMs] };
    try {
      found.push({ ...search, plan: await planIn(catalog, search) });
    } catch (error) {
      if (found.length === 0 && !isBackupError(error, 'noSuchTime')) throw error;
      refusal ??= error;
    }
  }
  const [best, next] = found.sort((a, b) => b.plan.timeMs - a.plan.timeMs);
  if (best === undefined) throw refusal;
  const { era, laterStartsMs, plan } = best;
  const time = formatTime(atMs);
  let doubt = plan.doubt;
  if (plan.timeMs < atMs) doubt ??= era === latest ? undefined : unplacedText(atMs, plan.timeMs);
  else if (next?.plan.timeMs === atMs)
    doubt = `the clock of the archive's writer was set back and has shown ${time} more than once; this is the state of the last time`;
  else if (laterStartsMs.some((startMs) => startMs <= atMs))
    doubt = `the clock of the archive's writer was set back after it had shown ${time}, so it may have been wrong then`;
  return { ...plan, doubt };
}

/** The eras in which the clock has shown a time, the latest first, and then the era that has come closest to it. */
function erasFor(eras: readonly Era[], atMs: number, nowMs: number): Era[] {
  const isInLatest = (eras.at(-1) as Era).fromMs <= atMs;
  const wasAhead = (era: Era): boolean => era !== eras.at(-1) && isInLatest && era.toMs > nowMs + clockMarginMs;
  const showing = eras.filter((era) => era.fromMs <= atMs && atMs <= era.toMs && !wasAhead(era)).reverse();
  const closest = eras.filter(({ toMs }) => toMs < atMs).sort((a, b) => b.toMs - a.toMs);
  return [...showing, ...closest.slice(0, 1)];
}

function unplacedText(atMs: number, timeMs: number): string {
  return `a clock was wrong or has stood still around ${formatTime(atMs)}, so the archive cannot tell the state of that time; this is the last state that is known to be earlier, of ${formatTime(timeMs)}`;
}

async function planIn(catalog: ArchiveCatalog, search: Search): Promise<RestorePlan> {
  const earlier = catalog.manifests.filter(({ from, fromSequence }) => isUpTo(search, fromSequence, from)).reverse();
  let flaw: BackupError | undefined;
  for (const manifest of earlier.filter(({ chain }) => chain === earlier[0]?.chain)) {
    const own = await catalog.flawOf(manifest);
    if (own === undefined) return planWith(catalog, manifest, search);
    flaw ??= own;
  }
  if (flaw !== undefined)
    throw new BackupError('backupDamaged', `${flaw.message}; ${earlierAdvice}`, { file: flaw.file });
  const [damage] = catalog.damage.values();
  if (damage !== undefined) throw damage;
  const [first] = catalog.manifests;
  const { url } = catalog.files;
  if (first === undefined)
    throw new BackupError('noSuchTime', `the first full backup of the archive ${url} was not completed`);
  throw new BackupError('noSuchTime', `the earliest time of the archive ${url} is ${formatTime(first.from.timeMs)}`);
}

const earlierAdvice = 'flotilla archive verify tells which times can be restored';

async function planWith(catalog: ArchiveCatalog, manifest: Manifest, search: Search): Promise<RestorePlan> {
  const { atMs, era } = search;
  const { last, next } = await catalog.reachOf(manifest, search);
  const toMark = (header: ChangeFileHeader, lastMark: Mark): RestorePlan => {
    const { timeMs, timestamp } = lastMark;
    return { manifest, last: header, upTo: timestamp, lastMark, timeMs, leavesChangesOut: false };
  };
  const toEnd = (header: ChangeFileHeader, leavesChangesOut = false) => ({
    ...toMark(header, header.mark),
    leavesChangesOut,
  });
  if (last?.sequence === era.last) return toEnd(last);
  if (next instanceof BackupError) {
    if (last?.mark.timeMs === atMs) return toEnd(last);
    const advice =
      last === undefined ? earlierAdvice : `the times up to ${formatTime(last.mark.timeMs)} do not need it`;
    throw new BackupError('backupDamaged', `${next.message}; ${advice}`, { file: next.file });
  }
  if (next?.chain === manifest.chain) {
    const { blocks } = await catalog.files.readChanges(next.sequence);
    const own = blocks.flatMap((block) => (block.type === 'mark' ? block.mark : []));
    const marks = next.markBefore === undefined || next.sequence === era.first ? own : [next.markBefore, ...own];
    const before = marks.findLast(({ timeMs }) => timeMs <= atMs) as Mark;
    const after = marks.find(({ timeMs }) => timeMs > atMs) as Mark;
    const plan = toMark(next, before);
    if (before.timeMs === atMs) return plan;
    if (!isSteady(before, after, search)) return { ...plan, doubt: unplacedText(atMs, before.timeMs) };
    return { ...plan, upTo: timestampAt(atMs, before, after), timeMs: atMs };
  }
  const end = last as ChangeFileHeader;
  // Between a database's end and its successor's beginning, the archive gives what it gave before the successor was there.
  const isBetweenDatabases = next !== undefined && next.clusterId !== end.clusterId && atMs < next.chainStartMs;
  if (next === undefined || isBetweenDatabases || atMs === end.mark.timeMs) return toEnd(end);
  const later = catalog.manifests.find(({ from, fromSequence }) => !isUpTo(search, fromSequence, from));
  const damage = later === undefined && catalog.head !== undefined ? catalog.damageOfBackupIn(catalog.head) : undefined;
  const ending = formatTime(end.mark.timeMs);
  if (damage !== undefined) {
    throw new BackupError('backupDamaged', `${damage.message}; the times up to ${ending} do not need it`, {
      file: damage.file,
    });
  }
  if (atMs === Number.POSITIVE_INFINITY) return toEnd(end, await mayHaveServedAfter(catalog, end));
  const resumption =
    later === undefined ? 'its next full backup was not completed' : `it goes on at ${formatTime(later.from.timeMs)}`;
  throw new BackupError('noSuchTime', `the archive ${catalog.files.url} has a gap after ${ending}; ${resumption}`);
}

/** Whether a database may have acknowledged a write in the chains after a file. A start that was killed leaves a chain, and no write. */
async function mayHaveServedAfter({ files, head: tip }: ArchiveCatalog, end: ChangeFileHeader): Promise<boolean> {
  for (let header = tip; header?.id !== end.id;) {
    // Such a database serves only once its chain has a full backup.
    const hasWaited = header?.answersKnocks === 'always' && header.fullBackup === undefined;
    if (header?.isFresh !== true || header.chain <= end.sequence || !(hasWaited || header.changeFiles === 0))
      return true;
    header = (await unlessDamaged(files.readChanges(header.chain - 1)))?.header;
  }
  return false;
}

/** Whether the writer's clock and the timestamps have both run evenly from one mark to the next, as far as anything tells. */
function isSteady(before: Mark, after: Mark, { laterStartsMs }: Search): boolean {
  const passedMs = after.timeMs - before.timeMs;
  const grownMs = leadOf(after) - leadOf(before);
  const isContradicted = laterStartsMs.some((startMs) => before.timeMs < startMs && startMs < after.timeMs);
  return !isContradicted && grownMs <= leadToleranceMs && grownMs >= -leadToleranceMs - passedMs * shrinkShare;
}

/** The last timestamp of a millisecond that lies between two marks. */
function timestampAt(atMs: number, before: Mark, after: Mark): bigint {
  const share = (atMs - before.timeMs) / (after.timeMs - before.timeMs);
  const leadMs = Math.round(leadOf(before) + share * (leadOf(after) - leadOf(before)));
  const timestamp = lastTimestampAt(atMs, leadMs);
  if (timestamp < before.timestamp) return before.timestamp;
  return earlierOf(timestamp, after.timestamp);
}
