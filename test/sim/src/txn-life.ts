import type { AttemptOutcome, StoreChannels } from '@flotilla/client';
import { type kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import type { Random } from '@flotilla/runtime';
import { ClientProcess, type TestCluster } from '@flotilla/test-harness';
import type { ChangeCalls, QueueCalls, TransactionClient } from '@flotilla/transaction';
import type { TxnAnswers } from './txn-answers.ts';

/** The surroundings of a client's process. */
export interface LifeOptions {
  readonly cluster: TestCluster;
  readonly timeScale: number;
  readonly answers: TxnAnswers;
}

/**
 * One process of a client. When it dies nothing of it goes on, and what it had under way is never answered. Now and then it stands still
 * for longer than its locks live; and some of its requests to lock keys come late, or once more.
 */
export class Life extends ClientProcess {
  readonly client: TransactionClient<Uint8Array> & QueueCalls & ChangeCalls;
  /** Whether the process stands still now and then. */
  mayStandStill = true;
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #answers: TxnAnswers;
  readonly #lockTtlMs: number;
  #messagesLeft = Number.POSITIVE_INFINITY;

  constructor(name: string, { answers, cluster, timeScale }: LifeOptions) {
    super(cluster, name);
    this.#answers = answers;
    this.#cluster = cluster;
    this.#random = cluster.world.random.fork(name);
    this.#lockTtlMs = 3_000 * timeScale;
    this.client = cluster.createTransactionClient(name, {
      runtime: this.runtime,
      through: (channels) => this.#mortal(channels),
      routing: { attemptTimeoutMs: 1_000 * timeScale, retryMaxMs: 100 * timeScale },
      config: {
        timeoutMs: 10_000 * timeScale,
        requestTimeoutMs: 5_000 * timeScale,
        lockTtlMs: this.#lockTtlMs,
        retryMaxMs: 500 * timeScale,
        holdAfterMs: 30_000 * timeScale,
        lockAheadAfter: this.#random.integer(1, 4),
        scanPagePairs: this.#random.fraction() < 0.5 ? this.#random.integer(1, 4) : 1_024,
        scanAheadAfterPairs: 1,
        // Each way to commit has its turn.
        onePhaseCommit: this.#random.fraction() < 0.5,
        maxAsyncCommitKeys: this.#random.fraction() < 0.5 ? 0 : 256,
      },
    });
  }

  /** Dies with one of the next messages: before it leaves, or when its answer comes. */
  dieAfter(messages: number): void {
    this.#messagesLeft = messages;
  }

  #mortal(inner: StoreChannels): StoreChannels {
    const never = new Promise<never>(() => {});
    /** By start timestamp, since a process may run two transactions at once. */
    const repeatLastPrewrite = new Map<bigint, () => void>();
    return {
      attempt: async <Request, Response>(
        storeId: number,
        method: MethodDefinition<Request, Response>,
        request: Request,
        signal: AbortSignal,
        timeoutMs?: number,
      ): Promise<AttemptOutcome<Response>> => {
        if (!this.#step()) return never;
        const { timers } = this.#cluster.clock;
        const send = async (until = signal, sent = request): Promise<AttemptOutcome<Response>> => {
          const judge = this.#answers.expect(method.path, sent);
          const outcome = await inner.attempt(storeId, method, sent, until, timeoutMs);
          if (outcome.type === 'answered') judge(outcome.response);
          return outcome;
        };
        const { hasNoSnapshot, startVersion = 0n } = request as Partial<kvrpcpb.PrewriteRequest>;
        let hasCopy = false;
        if (method.path === tinykvpb.TinyKv.kvPrewrite.path) {
          const dice = this.#random.fraction();
          const lateMs = this.#random.fraction() * 2 * this.#lockTtlMs;
          if (dice < 0.05) await timers.sleep(lateMs / 2);
          const repeat = (): void => void send(new AbortController().signal);
          repeatLastPrewrite.set(startVersion, repeat);
          hasCopy = dice > 0.9;
          if (hasCopy) timers.after(lateMs, repeat);
        }
        // A late copy is an attempt that its sender has given up, so the attempt that is answered says that it is a repetition.
        const outcome = await send(signal, hasCopy && hasNoSnapshot ? { ...request, isRepeated: true } : request);
        // The worst moment for a copy: no other transaction has taken the keys yet.
        if (method.path === tinykvpb.TinyKv.kvBatchRollback.path) repeatLastPrewrite.get(startVersion)?.();
        if (!this.#step()) return never;
        // Connections duplicate nothing: a refused request can take effect later only if its sender has not heard the refusal.
        return hasCopy && !isAccepted(outcome) ? { type: 'broken', cause: new Error('the answer is lost') } : outcome;
      },
      stream: (storeId, method, request) => this.mortalStream(inner.stream(storeId, method, request)),
      isAnswering: (storeId) => inner.isAnswering?.(storeId) === true,
      doubt: (storeId) => inner.doubt(storeId),
      close: () => inner.close(),
    };
  }

  /** Notes that a message comes or goes; says whether the process lives on. */
  #step(): boolean {
    this.#messagesLeft -= 1;
    if (this.isDead || this.#messagesLeft <= 0) {
      this.die();
      return false;
    }
    if (this.#random.fraction() < 0.002 && this.mayStandStill) {
      this.pauseFor(this.#lockTtlMs * (1 + this.#random.fraction()));
    }
    return true;
  }
}

function isAccepted(prewrite: AttemptOutcome<unknown>): boolean {
  if (prewrite.type !== 'answered') return false;
  const { errors, regionError } = prewrite.response as kvrpcpb.PrewriteResponse;
  return regionError === undefined && errors.length === 0;
}
