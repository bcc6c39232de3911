import type { kvrpcpb } from '@flotilla/protocol';
import { noteWait } from '@flotilla/runtime';
import { isShortlyBefore } from '@flotilla/txn-format';
import type { RegionSteps } from '../region-steps.ts';

/** A read waits no longer, whatever its client allows. The lock's client may have died, and only the reader's client can find that out. */
const maxReadWaitMs = 100;

type Read = Pick<kvrpcpb.GetRequest, 'version' | 'waitMs'>;

/**
 * Lets the reads of one request to a region wait for the commits that are under way. Nearly every lock that blocks a reader belongs to such
 * a commit and is gone within milliseconds, while asking for its transaction's fate would cost the client several requests.
 */
export class CommitWait {
  readonly #steps: RegionSteps;
  readonly #context: kvrpcpb.Context;
  /** The monotonic time at which the first wait began. All waits of the request count from there. */
  #sinceMs: number | undefined;

  constructor(steps: RegionSteps, context: kvrpcpb.Context) {
    this.#steps = steps;
    this.#context = context;
  }

  /** Whether a read should wait for a lock. The transaction of an older lock is slow or dead. */
  static isWorthwhile({ version, waitMs = 0 }: Read, { locked }: kvrpcpb.KeyError): boolean {
    return waitMs > 0 && locked !== undefined && isShortlyBefore(locked.lockVersion, version);
  }

  /** Resolves with true once the lock has gone, and with false if it has outlasted the read's time, or the region refuses. */
  async outlast({ waitMs = 0 }: Read, lock: kvrpcpb.LockInfo): Promise<boolean> {
    const { key, lockVersion } = lock;
    const steps = this.#steps;
    const isLocked = (): boolean | undefined => {
      const view = steps.storage.view(this.#context);
      return view.type === 'refused' ? undefined : steps.scopeOf(view.value).records(key).lock?.start === lockVersion;
    };
    const nowMs = steps.runtime.clock.monotonicMs();
    this.#sinceMs ??= nowMs;
    const leftMs = Math.floor(this.#sinceMs + Math.min(waitMs, maxReadWaitMs) - nowMs);
    if (leftMs > 0 && isLocked() === true) {
      noteWait(this.#context);
      await steps.waiters.wait(this.#context, lock, leftMs);
    }
    return isLocked() === false;
  }
}
