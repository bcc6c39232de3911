import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import type { ClientDependencies } from './client-dependencies.ts';

/** Keeps a transaction that holds locks alive for others, until it is stopped. */
export class HeartBeat {
  readonly #start: bigint;
  readonly #primary: Uint8Array;
  readonly #deps: ClientDependencies;
  readonly #ttlMs: () => number;
  #isUnderWay = false;

  /** `ttlMs` tells how long the transaction is to live from its start, as of now. */
  constructor(start: bigint, primary: Uint8Array, deps: ClientDependencies, ttlMs: () => number) {
    this.#start = start;
    this.#primary = primary;
    this.#deps = deps;
    this.#ttlMs = ttlMs;
    deps.heartBeats.add(this);
  }

  stop(): void {
    this.#deps.heartBeats.delete(this);
  }

  async beat(): Promise<void> {
    if (this.#isUnderWay) return;
    this.#isUnderWay = true;
    const { config, requests } = this.#deps;
    const build = (context: kvrpcpb.Context) => {
      const request = { context, primaryLock: this.#primary, startVersion: this.#start, adviseLockTtl: this.#ttlMs() };
      return kvrpcpb.TxnHeartBeatRequest.create(request);
    };
    try {
      const { kvTxnHeartBeat } = flotillapb.Transactions;
      const options = { timeoutMs: config.lockTtlMs };
      const answer = await requests.single('heart-beat', this.#primary, kvTxnHeartBeat, build, options);
      // Other keys may be locked already, and whoever meets them asks here.
      if (answer.error !== undefined) await this.#tellAlive();
    } catch {
      // The next one tries again; should all fail, others end the transaction, and its commit is told so.
    } finally {
      this.#isUnderWay = false;
    }
  }

  async #tellAlive(): Promise<void> {
    const { config, requests } = this.#deps;
    const waiter = { startVersion: this.#start, primaryLock: this.#primary };
    const build = (context: kvrpcpb.Context) => kvrpcpb.TxnWaitRequest.create({ context, waiter, isAlive: true });
    const options = { timeoutMs: config.lockTtlMs };
    await requests.single('txn wait', this.#primary, flotillapb.Transactions.kvTxnWait, build, options);
  }
}
