import { formatTime } from '@flotilla/runtime';
import { earlierOf, lastTimestampAt, leadOf } from '@flotilla/txn-format';
import { BackupError } from '../backup-error.ts';
import type { ChangeFileHeader, Manifest, Mark } from '../format/file-content.ts';
import type { ArchiveCatalog } from './archive-catalog.ts';

/** The files that make the database as of one moment: a full backup, and the changes from its base up to `last`. */
export interface RestorePlan {
  readonly manifest: Manifest;
  readonly last: ChangeFileHeader;
  /** The commits up to this timestamp count. */
  readonly upTo: bigint;
  /** The Unix time of the moment. It is earlier than the one that was asked for if the archive ends before that. */
  readonly timeMs: number;
  /** Whether the archive has later changes, which no complete full backup goes with. */
  readonly leavesChangesOut: boolean;
}

/**
 * Plans the restore to a Unix time, or with `Infinity` to the latest. An earlier full backup stands in for one that is known to be damaged.
 *
 * @throws {BackupError} `noSuchTime`, or `backupDamaged` for a file that the time needs.
 */
export async function planRestore(catalog: ArchiveCatalog, atMs: number): Promise<RestorePlan> {
  const earlier = catalog.manifests.filter(({ from }) => from.timeMs <= atMs).reverse();
  let flaw: BackupError | undefined;
  for (const manifest of earlier.filter(({ chain }) => chain === earlier[0]?.chain)) {
    const own = await catalog.flawOf(manifest);
    if (own === undefined) return planWith(catalog, manifest, atMs);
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

async function planWith(catalog: ArchiveCatalog, manifest: Manifest, atMs: number): Promise<RestorePlan> {
  const { last, next } = await catalog.reachOf(manifest, atMs);
  const toEnd = (header: ChangeFileHeader, leavesChangesOut = false): RestorePlan => {
    return { manifest, last: header, upTo: header.mark.timestamp, timeMs: header.mark.timeMs, leavesChangesOut };
  };
  if (next instanceof BackupError) {
    if (last?.mark.timeMs === atMs) return toEnd(last);
    const advice =
      last === undefined ? earlierAdvice : `the times up to ${formatTime(last.mark.timeMs)} do not need it`;
    throw new BackupError('backupDamaged', `${next.message}; ${advice}`, { file: next.file });
  }
  if (next?.chain === manifest.chain) {
    const { blocks } = await catalog.files.readChanges(next.sequence);
    const marks = [next.markBefore ?? [], ...blocks.map((block) => (block.type === 'mark' ? block.mark : []))].flat();
    return { manifest, last: next, upTo: timestampAt(atMs, marks), timeMs: atMs, leavesChangesOut: false };
  }
  const end = last as ChangeFileHeader;
  // Between a database's end and its successor's beginning, the archive gives what it gave before the successor was there.
  const isBetweenDatabases = next !== undefined && next.clusterId !== end.clusterId && atMs < next.chainStartMs;
  if (next === undefined || isBetweenDatabases || atMs === end.mark.timeMs) return toEnd(end);
  const later = catalog.manifests.find(({ from }) => from.timeMs > atMs);
  const damage = later === undefined && catalog.head !== undefined ? catalog.damageOfBackupIn(catalog.head) : undefined;
  const ending = formatTime(end.mark.timeMs);
  if (damage !== undefined) {
    throw new BackupError('backupDamaged', `${damage.message}; the times up to ${ending} do not need it`, {
      file: damage.file,
    });
  }
  if (atMs === Number.POSITIVE_INFINITY) return toEnd(end, true);
  const resumption =
    later === undefined ? 'its next full backup was not completed' : `it goes on at ${formatTime(later.from.timeMs)}`;
  throw new BackupError('noSuchTime', `the archive ${catalog.files.url} has a gap after ${ending}; ${resumption}`);
}

/** The last timestamp of a millisecond that lies between two of the marks. */
function timestampAt(atMs: number, marks: readonly Mark[]): bigint {
  const before = marks.findLast(({ timeMs }) => timeMs <= atMs) as Mark;
  const after = marks.find(({ timeMs }) => timeMs > atMs) as Mark;
  const share = (atMs - before.timeMs) / (after.timeMs - before.timeMs);
  const leadMs = Math.round(leadOf(before) + share * (leadOf(after) - leadOf(before)));
  const timestamp = lastTimestampAt(atMs, leadMs);
  if (timestamp < before.timestamp) return before.timestamp;
  return earlierOf(timestamp, after.timestamp);
}
