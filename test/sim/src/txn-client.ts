import type { AttemptOutcome, StoreChannels } from '@flotilla/client';
import { type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import type { Random, SimulatedRuntime } from '@flotilla/runtime';
import type { HistoryRecorder, Json, ListStep, TestCluster } from '@flotilla/test-harness';
import { type Transaction, type TransactionClient, TransactionError } from '@flotilla/transaction';
import type { EventTrace } from './event-trace.ts';
import type { TxnAnswers } from './txn-answers.ts';

/** Lists that transactions append to at one time; others follow, so that they stay short. */
const listCount = 6;
const generationMs = 15_000;
const accounts = ['anna', 'bert', 'carl', 'dora', 'emil'] as const;
const firstBalance = 100;

/** The accounts that transactions move money between. */
export const transactionalBank = { balances: Object.fromEntries(accounts.map((account) => [account, firstBalance])) };

/** The state that transactional clients share. */
export interface TxnClientOptions {
  readonly cluster: TestCluster;
  readonly trace: EventTrace;
  readonly timeScale: number;
  readonly meanPauseMs: number;
  /** Appends and reads of lists. */
  readonly lists: HistoryRecorder;
  /** Transfers, and counts of all money. */
  readonly banks: HistoryRecorder;
  readonly answers: TxnAnswers;
}

/** A client of transactions that dies now and then in the middle of one, and is followed by another. */
export class TxnClient {
  readonly number: number;
  readonly #options: TxnClientOptions;
  readonly #random: Random;
  #life: Life;
  #lives = 0;
  #elements = 0;

  constructor(number: number, options: TxnClientOptions) {
    this.number = number;
    this.#options = options;
    this.#random = options.cluster.world.random.fork(`txn client ${number}`);
    this.#life = this.#begin();
  }

  /** Writes the initial balances of the bank. */
  async open(): Promise<void> {
    await this.#life.client.transaction(async (tx) => {
      for (const account of accounts) tx.put(accountKey(account), String(firstBalance));
    });
  }

  async work(isOver: () => boolean): Promise<void> {
    const { cluster, meanPauseMs } = this.#options;
    while (!isOver()) {
      const dice = this.#random.fraction();
      // Somewhere among the messages of the next transaction.
      if (dice < 0.08) this.#life.dieAfter(this.#random.integer(1, 12));
      if (dice < 0.2) await this.#transfer();
      else if (dice < 0.35) await this.#count();
      else await this.#edit();
      await cluster.clock.timers.sleep(this.#random.fraction() * 2 * meanPauseMs);
    }
  }

  /** Reads all lists in one snapshot, for the judge: without locks and pauses, by a client that does not die of an earlier draw. */
  async readAll(): Promise<void> {
    this.#life = this.#begin();
    const steps: ListStep[] = [];
    for (let generation = 0; generation <= this.#generation; generation += 1) {
      for (let list = 0; list < listCount; list += 1) steps.push(['r', listKey(generation, list), null]);
    }
    await this.#play(steps, 'snapshot', { locks: false, pauseMs: 0 });
  }

  /** Resolves the locks of dead clients; returns the number of locks that had to be left. */
  async cleanUp(): Promise<number> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return (await this.#life.client.collect(0)).skippedRegions;
      } catch (error) {
        // On a slow disk the locks of a region may take longer to read than a request may. Nodes begin again then, too.
        if (!(error instanceof TransactionError) || error.code !== 'unavailable' || attempt === 3) throw error;
      }
    }
  }

  close(): Promise<void> {
    // The process may have died in the background work of its last transaction.
    return Promise.race([this.#life.client.close(), this.#life.died]);
  }

  /** Appends to some lists and reads others. */
  async #edit(): Promise<void> {
    const generation = this.#generation;
    const steps: ListStep[] = [];
    for (let count = this.#random.integer(1, 5); count > 0; count -= 1) {
      const key = listKey(generation, this.#random.integer(0, listCount));
      if (this.#random.fraction() < 0.5) {
        steps.push(['r', key, null]);
        continue;
      }
      this.#elements += 1;
      steps.push(['append', key, `${this.number}.${this.#elements}`]);
    }
    const isolation = this.#random.fraction() < 0.2 ? 'serializable' : 'snapshot';
    const locks = this.#random.fraction() < 0.25;
    const pauseMs = this.#random.fraction() < 0.2 ? this.#options.meanPauseMs : 0;
    await this.#play(steps, isolation, { locks, pauseMs });
  }

  async #play(
    steps: readonly ListStep[],
    isolation: 'snapshot' | 'serializable',
    { locks, pauseMs }: { readonly locks: boolean; readonly pauseMs: number },
  ): Promise<void> {
    const call = this.#options.lists.invoke(this.number, 'txn', '', steps as unknown as Json);
    const run = async (tx: Transaction<Uint8Array>): Promise<Json> => {
      const answers: Json[] = [];
      for (const [kind, key, element] of steps) {
        if (pauseMs > 0) await this.#options.cluster.clock.timers.sleep(pauseMs);
        const found = locks ? await tx.getForUpdate(key) : await tx.get(key);
        const list = found === undefined ? [] : (JSON.parse(Buffer.from(found).toString()) as Json[]);
        if (kind === 'append') tx.put(key, JSON.stringify([...list, element]));
        answers.push([kind, key, kind === 'append' ? element : list]);
      }
      return answers;
    };
    await this.#settle(`txn ${JSON.stringify(steps)}`, call, isolation, run);
  }

  async #transfer(): Promise<void> {
    const from = this.#random.integer(0, accounts.length);
    const to = (from + this.#random.integer(1, accounts.length)) % accounts.length;
    const [giver, taker] = [accounts[from] ?? 'anna', accounts[to] ?? 'bert'];
    const amount = this.#random.integer(1, 30);
    const call = this.#options.banks.invoke(this.number, 'transfer', '', { giver, taker, amount });
    await this.#settle(`transfer ${amount} from ${giver} to ${taker}`, call, 'snapshot', async (tx) => {
      const [left, right] = [await balanceOf(tx, giver), await balanceOf(tx, taker)];
      const moved = Math.min(amount, left);
      tx.put(accountKey(giver), String(left - moved));
      tx.put(accountKey(taker), String(right + moved));
      return null;
    });
  }

  async #count(): Promise<void> {
    const call = this.#options.banks.invoke(this.number, 'read', '');
    await this.#settle('count all money', call, 'snapshot', async (tx) => {
      const found: Record<string, Json> = {};
      for await (const { key, value } of tx.scan({ start: accountKey(''), end: accountKey('~') })) {
        found[Buffer.from(key).toString().slice(accountKey('').length)] = Number(Buffer.from(value).toString());
      }
      return found;
    });
  }

  /** Runs a transaction once, and notes what the client knows of its end. */
  async #settle(
    what: string,
    call: ReturnType<HistoryRecorder['invoke']>,
    isolation: 'snapshot' | 'serializable',
    run: (tx: Transaction<Uint8Array>) => Promise<Json>,
  ): Promise<void> {
    const life = this.#life;
    const attempt = async (): Promise<Json> => {
      await using tx = await life.client.begin({ isolation });
      const answer = await run(tx);
      await tx.commit();
      return answer;
    };
    const ended = await Promise.race([
      attempt().then(
        (answer) => ({ type: 'ok', answer }) as const,
        (error: unknown) => ({ type: 'failed', error }) as const,
      ),
      life.died.then(() => ({ type: 'dead' }) as const),
    ]);
    const { trace } = this.#options;
    if (ended.type === 'ok') {
      trace.note(`txn client ${this.number}: ${what} → ${JSON.stringify(ended.answer)}`);
      call.ok(ended.answer);
      return;
    }
    if (ended.type === 'dead') {
      trace.note(`txn client ${this.number}: ${what} → the client has died`);
      call.info();
      this.#life = this.#begin();
      return;
    }
    const { error } = ended;
    if (!(error instanceof TransactionError)) throw error;
    trace.note(`txn client ${this.number}: ${what} → ${error.code}: ${error.message}`);
    if (error.code === 'outcomeUnknown') call.info();
    else call.fail();
  }

  #begin(): Life {
    this.#lives += 1;
    return new Life(`txn ${this.number} life ${this.#lives}`, this.#options);
  }

  get #generation(): number {
    const { cluster, timeScale } = this.#options;
    return Math.floor(cluster.world.nowMs / (generationMs * timeScale));
  }
}

/**
 * One process of a client. When it dies nothing of it goes on, and what it had under way is never answered. Now and then it stands still
 * for longer than its locks live; and some of its requests to lock keys come late, or once more.
 */
class Life {
  readonly client: TransactionClient<Uint8Array>;
  readonly died: Promise<void>;
  readonly #runtime: SimulatedRuntime;
  readonly #cluster: TestCluster;
  readonly #random: Random;
  readonly #answers: TxnAnswers;
  readonly #lockTtlMs: number;
  #die: () => void = () => {};
  #messagesLeft = Number.POSITIVE_INFINITY;

  constructor(name: string, { answers, cluster, timeScale }: TxnClientOptions) {
    this.#answers = answers;
    this.#cluster = cluster;
    this.#random = cluster.world.random.fork(name);
    this.#runtime = cluster.world.createRuntime(name);
    this.#lockTtlMs = 3_000 * timeScale;
    this.died = new Promise((resolve) => {
      this.#die = resolve;
    });
    this.client = cluster.createTransactionClient(name, {
      runtime: this.#runtime,
      through: (channels) => this.#mortal(channels),
      routing: { attemptTimeoutMs: 1_000 * timeScale, retryMaxMs: 100 * timeScale },
      config: {
        timeoutMs: 10_000 * timeScale,
        requestTimeoutMs: 5_000 * timeScale,
        lockTtlMs: this.#lockTtlMs,
        retryMaxMs: 500 * timeScale,
        holdAfterMs: 30_000 * timeScale,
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
    let repeatLastPrewrite = (): void => {};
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
        const send = async (until = signal): Promise<AttemptOutcome<Response>> => {
          const judge = this.#answers.expect(method.path, request);
          const outcome = await inner.attempt(storeId, method, request, until, timeoutMs);
          if (outcome.type === 'answered') judge(outcome.response);
          return outcome;
        };
        if (method.path === tinykvpb.TinyKv.kvPrewrite.path) {
          const dice = this.#random.fraction();
          const lateMs = this.#random.fraction() * 2 * this.#lockTtlMs;
          if (dice < 0.05) await timers.sleep(lateMs / 2);
          repeatLastPrewrite = () => void send(new AbortController().signal);
          if (dice > 0.9) timers.after(lateMs, repeatLastPrewrite);
        }
        const outcome = await send();
        // The worst moment for a copy: no other transaction has taken the keys yet.
        if (method.path === tinykvpb.TinyKv.kvBatchRollback.path) repeatLastPrewrite();
        return this.#step() ? outcome : never;
      },
      stream: (storeId, method, request) => inner.stream(storeId, method, request),
      doubt: (storeId) => inner.doubt(storeId),
      close: () => inner.close(),
    };
  }

  /** Notes that a message comes or goes; says whether the process lives on. */
  #step(): boolean {
    this.#messagesLeft -= 1;
    if (this.#messagesLeft <= 0) {
      this.#runtime.halt();
      this.#die();
      return false;
    }
    if (this.#random.fraction() < 0.002) {
      this.#runtime.pause();
      this.#cluster.clock.timers.after(this.#lockTtlMs * (1 + this.#random.fraction()), () => this.#runtime.resume());
    }
    return true;
  }
}

async function balanceOf(tx: Transaction<Uint8Array>, account: string): Promise<number> {
  return Number(Buffer.from((await tx.get(accountKey(account))) ?? []).toString());
}

function accountKey(account: string): string {
  return `account/${account}`;
}

function listKey(generation: number, list: number): string {
  return `${'bdfhjl'[list]}/${generation}`;
}
