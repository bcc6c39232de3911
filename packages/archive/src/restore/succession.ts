import type { flotillapb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';
import { timestampAfterLoss } from '@flotilla/scheduler';
import type { OperatorClient } from '@flotilla/scheduler-client';

/** A backup, and the cluster that it is restored into. */
export interface SuccessionOptions {
  readonly header: flotillapb.BackupHeader;
  readonly operators: Pick<OperatorClient, 'inherit'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Makes a new cluster the successor of the one that a backup came from. */
export class Succession {
  readonly #options: SuccessionOptions;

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

  /** Lets timestamps leap, before any data come. */
  async begin(): Promise<void> {
    const { operators, signal } = this.#options;
    await operators.inherit(this.timestampMs, [], signal);
  }

  /** Lets the former cluster's clients go on with the new one, once all data are there. */
  async complete(): Promise<void> {
    const { header, operators, signal } = this.#options;
    const formerClusterIds = [header.clusterId, ...(header.formerClusterIds ?? [])].filter((id) => id !== 0);
    await operators.inherit(this.timestampMs, formerClusterIds, signal);
  }
}
