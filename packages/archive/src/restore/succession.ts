import type { flotillapb } from '@flotilla/protocol';
import { type Clock, formatDuration } from '@flotilla/runtime';
import { timestampAfterLoss } from '@flotilla/scheduler';
import { type OperatorClient, unlessUnimplemented } from '@flotilla/scheduler-client';
import { BackupError } from '../backup-error.ts';
import type { ClusterRecords } from './cluster-records.ts';

/** A backup, and the cluster that it is restored into. */
export interface SuccessionOptions {
  readonly header: flotillapb.BackupHeader;
  readonly operators: Pick<OperatorClient, 'inherit'>;
  readonly records: Pick<ClusterRecords, 'timestampMs'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Makes a new cluster the successor of the one that a backup came from. A scheduler of an earlier version cannot become one. */
export class Succession {
  readonly #options: SuccessionOptions;
  #isOffered = true;

  constructor(options: SuccessionOptions) {
    this.#options = options;
  }

  /** Later than every timestamp that the former cluster can have given out until now. */
  get timestampMs(): number {
    const { clock, header } = this.#options;
    const afterLoss = timestampAfterLoss({ timestampMs: header.timestampMs, atMs: header.timeMs }, clock.wallMs());
    // A clock that is far behind the backup gives the backup's own physical part, which has timestamps already.
    return Math.max(afterLoss, header.timestampMs + 1);
  }

  /** Lets timestamps leap, before any data come. @throws {BackupError} if an earlier version's clock is behind the backup. */
  async begin(): Promise<void> {
    const { header, operators, records, signal } = this.#options;
    const inheriting = operators.inherit(this.timestampMs, [], signal).then(() => true);
    this.#isOffered = await unlessUnimplemented(inheriting, false);
    const behindMs = header.timestampMs - (await records.timestampMs(signal));
    if (behindMs < 0) return;
    const text = `the scheduler's clock is ${formatDuration(behindMs)} behind the backup`;
    throw new BackupError('restoreRefused', text, {
      hint: 'upgrade the new cluster, which then goes on from the time of the backup',
    });
  }

  /** Lets the former cluster's clients go on with the new one, once all data are there. */
  async complete(): Promise<void> {
    const { header, operators, signal } = this.#options;
    const formerClusterIds = [header.clusterId, ...(header.formerClusterIds ?? [])].filter((id) => id !== 0);
    if (this.#isOffered) await operators.inherit(this.timestampMs, formerClusterIds, signal);
  }
}
