import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';

/** @deprecated Every transaction takes its start timestamp from the scheduler. Kept for programs written against 0.5. */
export class FirstReads {
  readonly #deps: ClientDependencies;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
  }

  /** Does nothing. */
  note(_key: Uint8Array | undefined): void {}

  /** The start timestamp of a transaction. */
  timestamp(time: CallTime): Promise<bigint> {
    return time.timestamp(this.#deps.timestamps);
  }
}
