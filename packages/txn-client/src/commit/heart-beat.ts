import type { CallOptions } from '@flotilla/client';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import type { ClientDependencies } from '../client/client-dependencies.ts';

/** Keeps a transaction that holds locks alive for others, until it is stopped. */
export class HeartBeat {
  readonly #start: bigint;
  readonly #primary: Uint8Array;
  readonly #deps: ClientDependencies;
  readonly #ttlMs: () => number;
  readonly #onAborted: () => void;
  #isUnderWay = false;

  /** `ttlMs` tells how long the transaction is to live from its start, as of now. `onAborted` hears that an operator has rolled it back. */
  constructor(
    start: bigint,
    primary: Uint8Array,
    deps: ClientDependencies,
    ttlMs: () => number,
    onAborted: () => void = () => {},
  ) {
    this.#onAborted = onAborted;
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
    try {
      const answer = await this.#send(this.#ttlMs, { timeoutMs: this.#deps.config.lockTtlMs });
      if (answer.isAborted === true) this.#onAborted();
      // Other keys may be locked already, and whoever meets them asks here.
      else if (answer.error !== undefined) await this.#tellAlive();
    } catch {
      // The next one tries again; should all fail, others end the transaction, and its commit is told so.
    } finally {
      this.#isUnderWay = false;
    }
  }

  /** Asks whether an operator has rolled the transaction back, without prolonging its life. Resolves with false if no answer comes. */
  isAborted(options: CallOptions): Promise<boolean> {
    return this.#send(() => 0, options).then(
      ({ isAborted }) => isAborted === true,
      () => false,
    );
  }

  #send(ttlMs: () => number, options: CallOptions): Promise<kvrpcpb.TxnHeartBeatResponse> {
    const build = (context: kvrpcpb.Context) => {
      const request = { context, primaryLock: this.#primary, startVersion: this.#start, adviseLockTtl: ttlMs() };
      return kvrpcpb.TxnHeartBeatRequest.create(request);
    };
    const { kvTxnHeartBeat } = flotillapb.Transactions;
    return this.#deps.requests.single('heart-beat', this.#primary, kvTxnHeartBeat, build, options);
  }

  async #tellAlive(): Promise<void> {
    const { config, requests } = this.#deps;
    const waiter = { startVersion: this.#start, primaryLock: this.#primary };
    const build = (context: kvrpcpb.Context) => kvrpcpb.TxnWaitRequest.create({ context, waiter, isAlive: true });
    const options = { timeoutMs: config.lockTtlMs };
    await requests.single('txn wait', this.#primary, flotillapb.Transactions.kvTxnWait, build, options);
  }
}
