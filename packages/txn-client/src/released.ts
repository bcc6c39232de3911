// The old forms that programs still import from this package. See `test/compat/README.md`.
import type { Runtime } from '@flotilla/runtime';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import type { WriteId } from './leader-timestamps.ts';
import type { RetryPermit } from './retry-queue.ts';
import type { TransactionError } from './transaction-error.ts';
import type { GarbageCollectionResult } from './version-collector.ts';

interface Admission {
  readonly granted: Promise<void>;
  release(): void;
  notePrewrite(hasConflict: boolean): void;
}

type Groups = readonly (readonly {
  readonly clusterKey: Uint8Array;
  readonly mutation: { readonly key: Uint8Array };
}[])[];

const nothing = (): void => {};

/** @deprecated Never finds contention. Kept for programs written against 0.5. */
export class Contention {
  readonly isHigh: boolean = false;

  // biome-ignore lint/complexity/noUselessConstructor: programs pass these arguments
  constructor(_runtime: Pick<Runtime, 'timers'>, _highPercent?: number) {}

  note(_hasConflict: boolean, _keys: number): void {}

  beginUnreserved(_keys: readonly Uint8Array[]): (() => void) | undefined {
    return nothing;
  }

  admit(_keys: readonly Uint8Array[]): Admission {
    return { granted: Promise.resolve(), release: nothing, notePrewrite: nothing };
  }
}

/** @deprecated Reserves nothing. Kept for programs written against 0.5. */
export class Reservation {
  readonly isWanted: boolean = false;

  // biome-ignore lint/complexity/noUselessConstructor: programs pass these arguments
  constructor(_contention: Contention, _deps: ClientDependencies) {}

  claimRun(): boolean {
    return false;
  }

  beforePrewrite(_groups: Groups, _start: bigint, _time: CallTime): Promise<TransactionError | undefined> | undefined {
    return undefined;
  }

  afterPrewrite(_hasConflict: boolean): void {}

  release(): void {}
}

/** @deprecated Only waits for the permit. Kept for programs written against 0.5. */
export class Retries {
  keysAhead: readonly Uint8Array[] = [];
  readonly #permit: RetryPermit;

  constructor(permit: RetryPermit, _deps: ClientDependencies, _time: CallTime, _mayLockAhead: boolean) {
    this.#permit = permit;
  }

  after(run: {
    readonly attempt: number;
    readonly hasRead: boolean;
    readonly ownKeys: readonly Uint8Array[];
  }): Promise<void> {
    return this.#permit.acquire(run.ownKeys);
  }

  end(): void {
    this.#permit.release();
  }
}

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

/** @deprecated The same as `WriteId`. */
export type WriteName = WriteId;

/** @deprecated Use `GarbageCollectionResult`. The type of a collection of keys is `KeyCollection`. */
export type Collection = GarbageCollectionResult;
