import {
  ClientError,
  createMachineClient,
  createRawClient,
  type MachineClient,
  type Pair,
  type RawClient,
  restoreMarkKey,
} from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import { coordinationpb, type metapb, physicalPartOf, timestampIn } from '@flotilla/protocol';
import { poll, type Runtime } from '@flotilla/runtime';
import {
  clusterVersionOf,
  reachableVersionOf,
  type SchedulerClient,
  timestampCallsOf,
  versionRefusal,
} from '@flotilla/scheduler-client';
import { archiveRecordKey } from '../archive-record.ts';
import { BackupError } from '../backup-error.ts';
import { isMachineRecord } from '../machine-records.ts';
import { decodeMark, encodeMark, type RestoreMark } from './restore-mark.ts';

/** A state machine's answer to records that a restore sent it; `absent` in a cluster without coordination. */
export type MachineOutcome = 'taken' | 'complete' | 'absent' | 'notNew';

/** Where the keys of the coordination machine begin. */
const machineStart = Uint8Array.of(0x6d);
/** Where transactions note up to when versions were collected, be there any or not. */
const safePointKey = Uint8Array.of(0x74, 0x00, 0xff);
/** How long one write may be tried: a restore outlasts elections, splits and stores that restart. */
const patienceMs = 120_000;
/** A store that runs marks its directory after its next heartbeat. */
const markingMs = 15_000;
const markingPolicy = { backoffInitialMs: 20, backoffMaxMs: 500 };

/** The records of a cluster beneath keys, transactions and coordination, as a backup has them. */
export class ClusterRecords {
  readonly #scheduler: SchedulerClient;
  readonly #runtime: Runtime;
  readonly #client: RawClient;
  readonly #machine: MachineClient;

  constructor(reach: ClusterReach) {
    this.#scheduler = reach.schedulerClient;
    this.#runtime = reach.runtime;
    // Whoever restores writes alone, and the same again.
    const config = { keyPrefix: '', maxKeyBytes: 10 * 1024, retryUnknownWrites: true, requestTimeoutMs: patienceMs };
    this.#client = createRawClient({ ...reach, config });
    this.#machine = createMachineClient({ ...reach, key: machineStart });
  }

  /** The physical part of a timestamp that is later than those of all transactions. */
  async timestampMs(signal: AbortSignal): Promise<number> {
    return physicalPartOf(timestampIn(await timestampCallsOf(this.#scheduler).allocateTimestamps(1, signal)));
  }

  /** Moves the safe point to the present, so that no watch and no transaction of the former cluster goes on as if nothing was lost. */
  async endHistory(signal: AbortSignal): Promise<void> {
    await timestampCallsOf(this.#scheduler).updateGcSafePoint(await this.timestampMs(signal), signal);
  }

  /** That of the restore which is under way. */
  async restoreMark(signal: AbortSignal): Promise<RestoreMark | undefined> {
    const value = await this.#client.get(restoreMarkKey, { signal });
    return value && decodeMark(value);
  }

  async setRestoreMark(mark: RestoreMark, signal: AbortSignal): Promise<void> {
    await this.#client.put(restoreMarkKey, encodeMark(mark), { signal });
  }

  /** The id of the backup whose restore is under way. */
  async mark(signal: AbortSignal): Promise<Uint8Array | undefined> {
    return (await this.restoreMark(signal))?.backupId;
  }

  /** Marks a restore that has written nothing yet. */
  setMark(backupId: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.setRestoreMark({ backupId, pages: 0 }, signal);
  }

  async removeMark(signal?: AbortSignal): Promise<void> {
    await this.#client.delete(restoreMarkKey, { signal });
  }

  /** Whether the cluster has neither keys nor transactions. */
  async isEmpty(signal: AbortSignal): Promise<boolean> {
    const snapshot = await this.#client.takeCut({ signal, timeoutMs: patienceMs });
    try {
      for await (const { pairs } of snapshot.pages()) if (pairs.some(({ key }) => !isOfNewCluster(key))) return false;
      return true;
    } finally {
      await snapshot.close();
    }
  }

  async hasHadArchive(signal: AbortSignal): Promise<boolean> {
    return (await this.#client.get(archiveRecordKey, { signal })) !== undefined;
  }

  /**
   * Makes sure that the cluster has the version under which the data of a backup were written. A restore often follows the first start of
   * its cluster at once. So this waits for the founding, and for upgraded stores that are about to mark their directories.
   *
   * @throws {BackupError} `restoreRefused`; {SchedulerError}.
   */
  async requireVersion(version: number, signal: AbortSignal): Promise<void> {
    // A read is repeated until the cluster has been founded.
    await this.restoreMark(signal);
    let stores: readonly metapb.Store[] = [];
    await poll(this.#runtime, { policy: markingPolicy, timeoutMs: markingMs, signal }, async () => {
      stores = await this.#scheduler.getAllStores(signal);
      return clusterVersionOf(stores) >= version || reachableVersionOf(stores) < version;
    });
    if (clusterVersionOf(stores) >= version) return;
    const text = `the backup needs ${versionRefusal(version, stores)}`;
    throw new BackupError('restoreRefused', text, {
      hint: 'upgrade the cluster and run the restore again, or restore with the release that wrote the data',
    });
  }

  async put(columnFamily: string, pairs: readonly Pair[], signal: AbortSignal): Promise<void> {
    await this.#client.putMany(pairs, { areRecords: true, columnFamily, signal });
  }

  /** Sends records to the coordination machine, and retries while the outcome is unknown. */
  async restoreMachine(request: Partial<coordinationpb.RestoreRequest>, signal: AbortSignal): Promise<MachineOutcome> {
    const restore = coordinationpb.RestoreRequest.create(request);
    const payload = coordinationpb.Command.encode(coordinationpb.Command.create({ restore }));
    for (let attempt = 1; ; attempt += 1) {
      try {
        const answer = coordinationpb.Answer.decode(
          await this.#machine.call(payload, { signal, timeoutMs: patienceMs }),
        );
        if (answer.error?.code === coordinationpb.ErrorCode.NotNew) return 'notNew';
        if (answer.error !== undefined) throw new Error(`coordination refuses the backup: ${answer.error.message}`);
        return answer.restore?.isComplete === true ? 'complete' : 'taken';
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (error.code === 'invalidArgument') return 'absent';
        if (error.code !== 'outcomeUnknown' || attempt === 10) throw error;
      }
    }
  }

  async close(): Promise<void> {
    await this.#machine.close();
    await this.#client.close();
  }
}

/** Whether a record may be in a cluster that nothing was written to. The state machine checks its own records. */
function isOfNewCluster(key: Uint8Array): boolean {
  return (
    isMachineRecord(key) ||
    [restoreMarkKey, archiveRecordKey, safePointKey].some((own) => Buffer.compare(own, key) === 0)
  );
}
