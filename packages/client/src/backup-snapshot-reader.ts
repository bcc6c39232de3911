import { flotillapb, type raft_serverpb } from '@flotilla/protocol';
import { poll, retryPolicies, type TimerHandle } from '@flotilla/runtime';
import { damageError } from './call-failure.ts';
import { CancelledError, UnavailableError } from './client-error.ts';
import type { AttemptFailure, StoreCallParts } from './store-channels.ts';

/** Pairs of one column family, with their keys as the cluster has them. */
export interface BackupPage {
  readonly columnFamily: string;
  readonly pairs: readonly raft_serverpb.KeyValue[];
}

/** Everything that a cluster held at one moment: raw keys, transactions, state machines. */
export interface BackupSnapshot {
  /** Bytes of all keys and values, roughly. */
  readonly approximateBytes: number;
  /**
   * Reads all pairs of the snapshot, once, in no order. The stores keep what is overwritten until it has been
   * read, and give the snapshot up when the reader pauses for more than ten minutes.
   *
   * @throws {ClientError} with code `unavailable` when a store has lost its part, or has been silent for a minute.
   */
  pages(): AsyncIterable<BackupPage>;
  /** Has the stores forget what was not read. A reader that waits for a page gets the code `cancelled`. */
  close(): Promise<void>;
}

/** A store's part of the snapshot. */
export interface Part extends Readonly<flotillapb.HoldWritesResponse> {
  readonly storeId: number;
}

/** A store drops a snapshot after a minute without a request. */
const keepAliveMs = 15_000;
/** A reader that takes no page for this long loses the snapshot, because the stores keep all that is overwritten meanwhile. */
const maxReaderPauseMs = 600_000;
/** A page is asked for again for this long, since a store that was silent for less than a minute still has its part. */
const storePatienceMs = 60_000;
const { Backups } = flotillapb;

interface PartPage {
  readonly part: Part;
  readonly number: number;
  readonly page: flotillapb.CutPage;
}

/** Reads the parts of a snapshot that was taken. */
export class OpenBackupSnapshot implements BackupSnapshot {
  readonly approximateBytes: number;
  readonly #options: StoreCallParts;
  /** The parts that have not been read to their end. */
  readonly #parts: Set<Part>;
  readonly #endings: Promise<void>[] = [];
  readonly #closing = new AbortController();
  readonly #keepAlive: TimerHandle;
  /** The monotonic time at which the reader last took a page. */
  #readMs: number;
  #isGivenUp = false;

  constructor(options: StoreCallParts, parts: readonly Part[], approximateBytes: number) {
    this.#options = options;
    this.#parts = new Set(parts);
    this.approximateBytes = approximateBytes;
    this.#readMs = options.runtime.clock.monotonicMs();
    this.#keepAlive = options.runtime.timers.every(keepAliveMs, () => this.#keepParts());
    this.#keepAlive.keepAlive?.(false);
  }

  async *pages(): AsyncGenerator<BackupPage> {
    // The stores take turns in the order of their answers. `Promise.race` would keep all pages in memory for as long as one store is silent.
    const arrived: Promise<PartPage>[] = [];
    let wake = (): void => {};
    const begin = (part: Part, number: number): void => {
      const reading = this.#readPage(part, number);
      const arrive = (): void => {
        arrived.push(reading);
        wake();
      };
      reading.then(arrive, arrive);
    };
    for (const part of this.#parts) begin(part, 1);
    while (this.#parts.size > 0) {
      if (arrived.length === 0) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      const { number, page, part } = await (arrived.shift() as Promise<PartPage>);
      this.#readMs = this.#options.runtime.clock.monotonicMs();
      if (page.isLast) this.#end(part);
      else begin(part, number + 1);
      if (page.pairs.length > 0) yield { columnFamily: page.cf, pairs: page.pairs };
    }
    if (this.#closing.signal.aborted) throw this.#closing.signal.reason;
    await this.close();
  }

  async close(): Promise<void> {
    this.#keepAlive.cancel();
    this.#closing.abort(new CancelledError('the cut was closed'));
    for (const part of this.#parts) this.#end(part);
    await Promise.all(this.#endings);
  }

  #end(part: Part): void {
    if (this.#parts.delete(part)) this.#endings.push(endPart(this.#options, part));
  }

  /** Keeps the stores from dropping their parts while the reader is slow. Releasing the writes again changes nothing, and every release knows that request. */
  #keepParts(): void {
    const { channels, config, runtime } = this.#options;
    if (runtime.clock.monotonicMs() - this.#readMs > maxReaderPauseMs) {
      this.#isGivenUp = true;
      this.#keepAlive.cancel();
      return;
    }
    for (const { cutId, storeId } of this.#parts) {
      // The next read finds out about a store that is lost.
      channels
        .attempt(storeId, Backups.releaseWrites, { cutId }, this.#closing.signal, config.attemptTimeoutMs)
        .catch(() => {});
    }
  }

  /** Outlasts a broken connection, and a store that is slow or stands still. */
  #readPage(part: Part, number: number): Promise<PartPage> {
    const { channels, config, runtime } = this.#options;
    const { signal } = this.#closing;
    const request = { cutId: part.cutId, page: number };
    let failedMs: number | undefined;
    return poll(runtime, { policy: retryPolicies.call, signal }, async () => {
      const outcome = await channels.attempt(part.storeId, Backups.readCut, request, signal, config.requestTimeoutMs);
      if (outcome.type === 'answered') return { part, number, page: outcome.response };
      signal.throwIfAborted();
      const damage = damageError('backup', outcome.cause);
      if (damage !== undefined) throw damage;
      failedMs ??= runtime.clock.monotonicMs();
      const mayRepeat = outcome.type === 'notSent' || outcome.type === 'broken';
      if (!mayRepeat || runtime.clock.monotonicMs() - failedMs >= storePatienceMs) throw this.#loss(part, outcome);
      return undefined;
    });
  }

  #loss({ storeId }: Part, { cause }: AttemptFailure): UnavailableError {
    const text = this.#isGivenUp
      ? `store ${storeId} has dropped its snapshot for the backup, because the target took nothing for over ten minutes`
      : `store ${storeId} was lost together with its snapshot for the backup`;
    return new UnavailableError(text, { cause });
  }
}

/** Best effort: a store forgets a snapshot that nobody reads. */
export async function endPart({ channels, config }: StoreCallParts, { cutId, storeId }: Part): Promise<void> {
  const { signal } = new AbortController();
  await channels.attempt(storeId, Backups.endCut, { cutId }, signal, config.attemptTimeoutMs);
}
