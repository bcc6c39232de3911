import type { flotillapb, raft_serverpb } from '@flotilla/protocol';
import { type Clock, formatTime } from '@flotilla/runtime';
import type { OperatorClient } from '@flotilla/scheduler-client';
import { currentVersion } from '@flotilla/scheduler-client';
import { archiveRecordKey, decodeRecord, encodeRecord, type KnownArchive } from '../archive-record.ts';
import { BackupError, isBackupError } from '../backup-error.ts';
import { isMachineRecord } from '../machine-records.ts';
import { BackupContents, type PassOptions, passPages } from './backup-contents.ts';
import type { BackupFile } from './backup-file.ts';
import type { ClusterRecords } from './cluster-records.ts';
import type { RestoreMark } from './restore-mark.ts';
import type { RestoreSource } from './restore-source.ts';
import { applySettings, type SettingCalls } from './scheduler-settings.ts';
import { Succession } from './succession.ts';

/** The new cluster, or the new database of `open`, that a backup is brought into. */
export interface RestoreDestination {
  readonly records: ClusterRecords;
  readonly scheduler: Pick<OperatorClient, 'inherit'>;
  /** Absent for a database without a node, which has no settings. */
  readonly settings?: SettingCalls | undefined;
  readonly clock: Clock;
}

/** How a restore is followed and stopped. */
export interface RestoreBackupOptions extends PassOptions {
  /** What an earlier pass over the whole backup has found. */
  readonly contents?: BackupContents | undefined;
  /** Whether the database is a copy for a trial, which never writes the archives of the former one. */
  readonly isTrial?: boolean | undefined;
  /** Hears what a user should be told. */
  readonly onNote?: ((note: string) => void) | undefined;
}

/** The records that the coordination machine gets in one command. */
const machinePageBytes = 512 * 1024;
/** The mark notes the progress once in so many pages, of about a megabyte each. */
const pagesPerMark = 8;
const notNew = 'the cluster holds data already, and a backup is restored into a new one';
const hint = 'start nodes and a scheduler with empty directories';

/**
 * The source with which a restore that was begun goes on, if the caller asks for the same as then. The latest state, and a duration ago, would
 * be other records by now.
 *
 * @throws {BackupError}
 */
export async function resumedSource(
  source: RestoreSource,
  mark: RestoreMark | undefined,
): Promise<RestoreSource | undefined> {
  if (mark === undefined) return undefined;
  const isMarked = ({ header }: RestoreSource): boolean => Buffer.compare(header.id, mark.backupId) === 0;
  if (isMarked(source)) return source;
  if (mark.choice === undefined || mark.choice.asked !== source.archive?.choice.asked) return undefined;
  const earlier = await source.archive.chosenBefore(mark.choice).catch((error: unknown) => {
    if (!isBackupError(error, 'noSuchTime', 'backupDamaged')) throw error;
  });
  return earlier && isMarked(earlier) ? earlier : undefined;
}

/**
 * Brings a backup into an empty cluster. Called again after a stop, it goes on.
 *
 * @throws {BackupError} `restoreRefused`, or what reading fails with; {ClientError}; {SchedulerError}.
 */
export async function restoreBackup(
  file: BackupFile & Pick<RestoreSource, 'archive'>,
  { clock, records, scheduler, settings }: RestoreDestination,
  options: RestoreBackupOptions,
): Promise<BackupContents> {
  const { isTrial = false, onNote, signal } = options;
  const { header } = file;
  const { id: backupId } = header;
  const found = options.contents ?? new BackupContents();
  // The changes of an archive may be of a later version than its full backup.
  const version = file.archive === undefined ? header.clusterVersion : currentVersion;
  if (version !== undefined) await records.requireVersion(version, signal);
  const fresh: RestoreMark = { backupId, choice: file.archive?.choice, isTrial, pages: 0 };
  const begun = await begin(records, fresh, signal);
  const isBegun = begun !== undefined;
  if (isBegun) onNote?.(`going on with the restore that was begun, of ${formatTime(header.timeMs)}`);
  const succession = new Succession({ header, operators: scheduler, clock, signal });
  const machine = await records.restoreMachine({ backupId }, signal);
  const checkMachine = (): void => {
    if (machine !== 'notNew' && !(machine === 'absent' && found.hasMachine)) return;
    const lack = 'the backup has locks, services or configuration, and the cluster runs without coordination';
    throw new BackupError('restoreRefused', machine === 'notNew' ? notNew : lack, { hint });
  };
  try {
    checkMachine();
    await succession.begin();
  } catch (error) {
    if (!isBegun && machine !== 'taken') await records.removeMark(signal);
    throw error;
  }
  const changed = settings === undefined ? [] : await applySettings(settings, header, signal);
  if (changed.length > 0) onNote?.(`the scheduler has the settings of the backup: ${changed.join(', ')}`);
  await records.endHistory(signal);
  const written = new WrittenPages(records, { ...fresh, pages: begun?.pages ?? 0 }, signal);
  await passPages(file, options, async (page, offset) => {
    if (options.contents === undefined) found.see(page, offset);
    checkMachine();
    // Complete: the last attempt was stopped just before its end.
    if (machine !== 'complete') await written.add((isWritten) => writePage(records, fresh, page, isWritten, signal));
  });
  if (machine === 'taken') {
    const leap = found.leap.record(succession.timestampMs);
    await records.restoreMachine({ backupId, isLast: true, records: [leap] }, signal);
  }
  await succession.complete();
  await records.removeMark(signal);
  return found;
}

/** Counts the first pages that are all written, though several are under way at a time, and notes the count in the mark. */
class WrittenPages {
  readonly #records: ClusterRecords;
  readonly #signal: AbortSignal;
  readonly #underWay = new Set<number>();
  #mark: RestoreMark;
  #next = 0;

  constructor(records: ClusterRecords, mark: RestoreMark, signal: AbortSignal) {
    this.#records = records;
    this.#mark = mark;
    this.#signal = signal;
  }

  /** Is called for the pages in their order. `write` learns whether an earlier run has written the page. */
  async add(write: (isWritten: boolean) => Promise<void>): Promise<void> {
    const number = this.#next;
    this.#next += 1;
    this.#underWay.add(number);
    await write(number < this.#mark.pages);
    this.#underWay.delete(number);
    const pages = Math.min(this.#next, ...this.#underWay);
    if (pages < this.#mark.pages + pagesPerMark) return;
    this.#mark = { ...this.#mark, pages };
    await this.#records.setRestoreMark(this.#mark, this.#signal);
  }
}

/** Notes that the restore is under way, in an empty cluster. Resolves with the mark of an earlier run, if there is one. */
async function begin(
  records: ClusterRecords,
  fresh: RestoreMark,
  signal: AbortSignal,
): Promise<RestoreMark | undefined> {
  const mark = await records.restoreMark(signal);
  if (mark !== undefined && Buffer.compare(mark.backupId, fresh.backupId) !== 0) {
    const asked = mark.choice?.asked;
    const how = asked === 'latest' ? 'without --at' : `with --at ${asked}`;
    const text = 'the restore of another backup was begun in this cluster and has not ended';
    const again = asked === undefined ? hint : `run that restore again, ${how}; or ${hint}`;
    throw new BackupError('restoreRefused', text, { hint: again });
  }
  if (mark !== undefined) return mark;
  if (!(await records.isEmpty(signal))) throw new BackupError('restoreRefused', notNew, { hint });
  // Restored records are no commits, so the archive would never hear of them.
  if (await records.hasHadArchive(signal)) {
    const text =
      'the cluster has written an archive already; a backup is restored first, and the archive started afterwards';
    throw new BackupError('restoreRefused', text, { hint });
  }
  await records.setRestoreMark(fresh, signal);
  return undefined;
}

/** Of a page that was written before, the state machine still gets its records, and the record of the archive is written anew. */
async function writePage(
  records: ClusterRecords,
  { backupId, isTrial = false }: RestoreMark,
  { cf, pairs }: flotillapb.CutPage,
  isWritten: boolean,
  signal: AbortSignal,
): Promise<void> {
  const isOfMachine = ({ key }: raft_serverpb.KeyValue): boolean => cf === 'default' && isMachineRecord(key);
  const isOfArchive = ({ key }: raft_serverpb.KeyValue): boolean => cf === 'default' && archiveRecordKey.equals(key);
  const others = pairs
    .filter((pair) => (isWritten ? isOfArchive(pair) : !isOfMachine(pair)))
    .map((pair) => (isOfArchive(pair) ? { key: pair.key, value: recordOfCopy(pair.value, isTrial) } : pair));
  if (others.length > 0) await records.put(cf, others, signal);
  let some: raft_serverpb.KeyValue[] = [];
  let bytes = 0;
  for (const pair of pairs.filter(isOfMachine)) {
    some.push(pair);
    bytes += pair.key.length + pair.value.length;
    if (bytes < machinePageBytes) continue;
    await records.restoreMachine({ backupId, records: some }, signal);
    some = [];
    bytes = 0;
  }
  if (some.length > 0) await records.restoreMachine({ backupId, records: some }, signal);
}

/** A restored cluster starts no archive by itself. The file of a backup is of an earlier moment than its database's archive. */
function recordOfCopy(value: Uint8Array, isTrial: boolean): Uint8Array {
  const record = decodeRecord(value);
  if (record === undefined) return value;
  const archives = record.archives.map((known): KnownArchive => {
    // Release 0.5 knows of no trial, and refuses a copy of no cluster.
    return isTrial ? { ...known, copyOf: 'trial', formerClusterId: 0 } : { ...known, copyOf: known.copyOf ?? 'moment' };
  });
  return encodeRecord({ ...record, archives, order: undefined });
}
