import { flotillapb, physicalPartOf, timestampIn } from '@flotilla/protocol';
import { type FileWrite, isOverloaded, type Runtime, whenAborted } from '@flotilla/runtime';
import {
  clusterVersionOf,
  type OperatorClient,
  type SchedulerClient,
  timestampCallsOf,
} from '@flotilla/scheduler-client';
import type { BackupSnapshot } from '../backup-snapshot-reader.ts';
import { CancelledError, RejectedError, UnavailableError } from '../client-error.ts';
import { type BackupSize, backupFormat, writeBackup } from './backup-writer.ts';

/** Tells that a restore is under way, and of which backup. No client's keys begin with its letter. */
export const restoreMarkKey: Buffer = Buffer.from('b restore');

/** The refusal to back up a cluster whose restore has not ended: the backup would pass for whole. */
export class HalfRestoredError extends RejectedError {
  constructor() {
    super('no backup was written, because a restore into this cluster has not ended');
  }
}

/** The cluster that is backed up. */
export interface BackupSource {
  readonly schedulerClient: SchedulerClient;
  /** Absent for a database without a node, which has no settings to keep. */
  readonly operators?: Pick<OperatorClient, 'getMembers' | 'listSettings' | 'listSchedulers'> | undefined;
  readonly runtime: Pick<Runtime, 'clock' | 'random'>;
  takeCut(signal: AbortSignal): Promise<BackupSnapshot>;
}

/** Where a backup goes. */
export interface BackupTarget {
  /** Whether written bytes cannot be taken back, as in a pipe. */
  readonly isStream: boolean;
  /** Runs `work` on an empty target. */
  fill<T>(work: (write: FileWrite) => Promise<T>): Promise<T>;
}

/** How far a backup has come. */
export interface BackupProgress extends BackupSize {
  /** An estimate of the whole size; `undefined` while the stores have none. */
  readonly totalBytes: number | undefined;
}

/** How a backup is followed and stopped. */
export interface BackupObserver {
  readonly signal: AbortSignal;
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined;
  /** Hears why the backup begins again. */
  readonly onRepeat?: ((reason: Error) => void) | undefined;
}

/** Snapshots that are begun when a store goes away with its part of one. */
const maxSnapshots = 3;

/**
 * Writes everything that a cluster holds at one moment.
 *
 * @throws {ClientError} as `takeCut` does; {HalfRestoredError}; {SchedulerError}; whatever the target throws.
 */
export async function backUpCluster(
  source: BackupSource,
  target: BackupTarget,
  observer: BackupObserver,
): Promise<BackupSize> {
  for (let attempt = 1; ; attempt += 1) {
    let hasWritten = false;
    try {
      // The target is opened first, so that a wrong name does not hold the cluster's writes.
      return await target.fill((write) =>
        writeSnapshot(source, observer, (chunk) => {
          hasWritten = true;
          return write(chunk);
        }),
      );
    } catch (error) {
      const mayRepeat = error instanceof UnavailableError && !isOverloaded(error) && !(target.isStream && hasWritten);
      if (!mayRepeat || observer.signal.aborted || attempt === maxSnapshots) throw error;
      observer.onRepeat?.(error);
    }
  }
}

async function writeSnapshot(source: BackupSource, observer: BackupObserver, write: FileWrite): Promise<BackupSize> {
  const snapshot = await source.takeCut(observer.signal);
  const { approximateBytes } = snapshot;
  // The reader may be waiting for a silent store.
  const stopListening = whenAborted(observer.signal, () => void snapshot.close());
  try {
    return await writeBackup(write, {
      header: await headerOf(source, observer.signal),
      pages: pagesOf(snapshot, observer.signal),
      onProgress: (size) => {
        const totalBytes = approximateBytes === 0 ? undefined : Math.max(approximateBytes, size.bytes);
        observer.onProgress?.({ ...size, totalBytes });
      },
    });
  } finally {
    stopListening();
    await snapshot.close();
  }
}

async function* pagesOf(snapshot: BackupSnapshot, signal: AbortSignal): AsyncGenerator<flotillapb.CutPage> {
  for await (const { columnFamily: cf, pairs } of snapshot.pages()) {
    if (signal.aborted) throw new CancelledError('the caller gave up', { cause: signal.reason });
    if (cf === 'default' && pairs.some(({ key }) => restoreMarkKey.equals(key))) throw new HalfRestoredError();
    yield flotillapb.CutPage.create({ cf, pairs });
  }
}

/** After the snapshot was taken, so that the timestamp is later than everything in it. */
async function headerOf(source: BackupSource, signal: AbortSignal): Promise<flotillapb.BackupHeader> {
  const { operators, runtime, schedulerClient } = source;
  const timeMs = Math.floor(runtime.clock.wallMs());
  const times = timestampCallsOf(schedulerClient);
  return flotillapb.BackupHeader.create({
    format: backupFormat,
    id: Uint8Array.from({ length: 16 }, () => runtime.random.integer(0, 256)),
    clusterId: schedulerClient.clusterId,
    clusterVersion: clusterVersionOf(await schedulerClient.getAllStores(signal)),
    timeMs,
    timestampMs: physicalPartOf(timestampIn(await times.allocateTimestamps(1, signal))),
    safePointMs: await times.getGcSafePoint(signal),
    leadHistory: { stretches: (await schedulerClient.getLeadHistory?.(signal)) ?? [] },
    ...(operators === undefined ? {} : await heritageOf(operators, signal)),
  });
}

/** The clusters that this one stems from, the settings that differ from their defaults, and the schedulers. */
async function heritageOf(
  operators: NonNullable<BackupSource['operators']>,
  signal: AbortSignal,
): Promise<Pick<flotillapb.BackupHeader, 'formerClusterIds' | 'settings' | 'schedulers'>> {
  const { formerClusterIds = [] } = await operators.getMembers(signal);
  const settings = await operators.listSettings(signal);
  const changed = settings.filter(({ defaultValue, value }) => value !== defaultValue);
  const schedulers = await operators.listSchedulers(signal);
  return {
    formerClusterIds,
    settings: changed.map(({ name, value }) => ({ key: name, value })),
    schedulers: schedulers.map(({ isPaused, name }) => ({ key: name, value: isPaused ? 'paused' : 'running' })),
  };
}
