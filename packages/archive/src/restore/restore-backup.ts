import type { flotillapb, raft_serverpb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';
import type { OperatorClient } from '@flotilla/scheduler-client';
import { archiveRecordKey, decodeRecord, encodeRecord } from '../archive-record.ts';
import { BackupError } from '../backup-error.ts';
import { isMachineRecord } from '../machine-records.ts';
import { BackupContents, type PassOptions, passPages } from './backup-contents.ts';
import type { BackupFile } from './backup-file.ts';
import type { ClusterRecords } from './cluster-records.ts';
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
  /** Hears what a user should be told. */
  readonly onNote?: ((note: string) => void) | undefined;
}

/** The records that the coordination machine gets in one command. */
const machinePageBytes = 512 * 1024;
const notNew = 'the cluster holds data already, and a backup is restored into a new one';
const hint = 'start nodes and a scheduler with empty directories';

/**
 * Brings a backup into an empty cluster. Called again after a stop, it goes on.
 *
 * @throws {BackupError} `restoreRefused`, or what reading fails with; {ClientError}; {SchedulerError}.
 */
export async function restoreBackup(
  file: BackupFile,
  { clock, records, scheduler, settings }: RestoreDestination,
  options: RestoreBackupOptions,
): Promise<BackupContents> {
  const { onNote, signal } = options;
  const { header } = file;
  const { id: backupId } = header;
  const found = options.contents ?? new BackupContents();
  await records.requireIndexKinds(found.catalogs.withIndexKinds, signal);
  const isBegun = await begin(records, backupId, signal);
  if (isBegun) onNote?.('going on with the restore that was begun');
  const succession = new Succession({ header, operators: scheduler, records, clock, signal });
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
  await passPages(file, options, async (page, offset) => {
    if (options.contents === undefined) found.see(page, offset);
    checkMachine();
    // Complete: the last attempt was stopped just before its end.
    if (machine !== 'complete') await writePage(records, backupId, page, signal);
  });
  // Without an earlier pass the indexes are known only now. The mark stays, so the restore can go on after an upgrade.
  if (options.contents === undefined) await records.requireIndexKinds(found.catalogs.withIndexKinds, signal);
  if (machine === 'taken') {
    const leap = found.leap.record(succession.timestampMs);
    await records.restoreMachine({ backupId, isLast: true, records: [leap] }, signal);
  }
  await succession.complete();
  await records.removeMark(signal);
  return found;
}

/** Notes that the restore is under way, in an empty cluster; whether it was already. */
async function begin(records: ClusterRecords, backupId: Uint8Array, signal: AbortSignal): Promise<boolean> {
  const mark = await records.mark(signal);
  if (mark !== undefined && Buffer.compare(mark, backupId) !== 0) {
    const text = 'the restore of another backup was begun in this cluster and has not ended';
    throw new BackupError('restoreRefused', text, { hint });
  }
  if (mark !== undefined) return true;
  if (!(await records.isEmpty(signal))) throw new BackupError('restoreRefused', notNew, { hint });
  // Restored records are no commits, so the archive would never hear of them.
  if (await records.hasHadArchive(signal)) {
    const text =
      'the cluster has written an archive already; a backup is restored first, and the archive started afterwards';
    throw new BackupError('restoreRefused', text, { hint });
  }
  await records.setMark(backupId, signal);
  return false;
}

async function writePage(
  records: ClusterRecords,
  backupId: Uint8Array,
  { cf, pairs }: flotillapb.CutPage,
  signal: AbortSignal,
): Promise<void> {
  const isOfMachine = ({ key }: raft_serverpb.KeyValue): boolean => cf === 'default' && isMachineRecord(key);
  const others = pairs.filter((pair) => !isOfMachine(pair));
  if (others.length > 0) await records.put(cf, cf === 'default' ? others.map(withoutOrder) : others, signal);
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

/** A restore that is only a trial must not take the archive of the cluster that is in use. */
function withoutOrder(pair: raft_serverpb.KeyValue): raft_serverpb.KeyValue {
  const record = archiveRecordKey.equals(pair.key) ? decodeRecord(pair.value) : undefined;
  return record === undefined ? pair : { key: pair.key, value: encodeRecord({ ...record, order: undefined }) };
}
