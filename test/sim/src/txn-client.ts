import type { Random } from '@flotilla/runtime';
import type { HistoryRecorder, Json, ListStep } from '@flotilla/test-harness';
import { type TransactionBody, TransactionError } from '@flotilla/transaction';
import type { EventTrace } from './event-trace.ts';
import { Life, type LifeOptions } from './txn-life.ts';

/** Lists that transactions append to at one time; others follow, so that they stay short. */
const listCount = 6;
const generationMs = 15_000;
const accounts = ['anna', 'bert', 'carl', 'dora', 'emil'] as const;
const firstBalance = 100;
/** In a history, a second caller of a client has the number of the client plus this. */
const secondCaller = 100;

/** The accounts that transactions move money between. */
export const transactionalBank = { balances: Object.fromEntries(accounts.map((account) => [account, firstBalance])) };

/** The state that transactional clients share. */
export interface TxnClientOptions extends LifeOptions {
  readonly trace: EventTrace;
  readonly meanPauseMs: number;
  /** Appends and reads of lists. */
  readonly lists: HistoryRecorder;
  /** Transfers, and counts of all money. */
  readonly banks: HistoryRecorder;
}

/** A client of transactions that dies now and then in the middle of one, and is followed by another. */
export class TxnClient {
  readonly number: number;
  readonly #options: TxnClientOptions;
  readonly #random: Random;
  #life: Life;
  #lives = 0;
  #elements = 0;
  #isJudged = false;

  constructor(number: number, options: TxnClientOptions) {
    this.number = number;
    this.#options = options;
    this.#random = options.cluster.world.random.fork(`txn client ${number}`);
    this.#life = this.#begin();
  }

  /** Writes the initial balances of the bank. */
  async open(): Promise<void> {
    const client = this.#options.cluster.createTransactionClient('opening the bank', {
      config: { requestTimeoutMs: 30_000 },
    });
    await client.transaction(async (tx) => {
      for (const account of accounts) tx.put(accountKey(account), String(firstBalance));
    });
    await client.close();
  }

  async work(isOver: () => boolean): Promise<void> {
    const { cluster, meanPauseMs } = this.#options;
    while (!isOver()) {
      // Somewhere among the messages of the next transaction.
      if (this.#random.fraction() < 0.08) this.#life.dieAfter(this.#random.integer(1, 12));
      const callers = this.#random.fraction() < 0.15 ? [this.number, this.number + secondCaller] : [this.number];
      await Promise.all(callers.map((caller) => this.#transact(caller)));
      await cluster.clock.timers.sleep(this.#random.fraction() * 2 * meanPauseMs);
    }
  }

  /** Reads all lists in one snapshot, for the judge: without locks and pauses, by a client that does not die of an earlier draw. */
  async readAll(): Promise<void> {
    this.#isJudged = true;
    this.#life = this.#begin();
    const steps: ListStep[] = [];
    for (let generation = 0; generation <= this.#generation; generation += 1) {
      for (let list = 0; list < listCount; list += 1) steps.push(['r', listKey(generation, list), null]);
    }
    await this.#play(this.number, steps, 'snapshot', { locks: false, scans: false, pauseMs: 0 });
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

  #transact(caller: number): Promise<void> {
    const dice = this.#random.fraction();
    if (dice < 0.05) return this.#deal(caller);
    if (dice < 0.2) return this.#transfer(caller);
    if (dice > 0.98) return this.#collect();
    return dice < 0.35 ? this.#count(caller) : this.#edit(caller);
  }

  /** Collects versions so early that some transactions outlive them. */
  async #collect(): Promise<void> {
    const { cluster, timeScale, trace } = this.#options;
    const life = this.#life;
    const impatience = new AbortController();
    const timer = cluster.clock.timers.after(20_000 * timeScale, () => impatience.abort());
    const collected = life.client.collect(this.#random.integer(0, 8_000) * timeScale, impatience.signal).then(
      ({ safePoint }) => `up to ${safePoint}`,
      (error: TransactionError) => error.code,
    );
    const outcome = await Promise.race([collected, life.died]);
    timer.cancel();
    trace.note(`txn client ${this.number}: collect versions → ${outcome ?? 'the client has died'}`);
    if (outcome === undefined && this.#life === life) this.#life = this.#begin();
  }

  /** Appends to some lists and reads others. */
  async #edit(caller: number): Promise<void> {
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
    const scans = this.#random.fraction() < 0.3;
    await this.#play(caller, steps, isolation, { locks, scans, pauseMs });
  }

  async #play(
    caller: number,
    steps: readonly ListStep[],
    isolation: 'snapshot' | 'serializable',
    { locks, pauseMs, scans }: { readonly locks: boolean; readonly scans: boolean; readonly pauseMs: number },
  ): Promise<void> {
    const call = this.#options.lists.invoke(caller, 'txn', '', steps as unknown as Json);
    const run = async (tx: TransactionBody<Uint8Array>): Promise<Json> => {
      const answers: Json[] = [];
      for (const [kind, key, element] of steps) {
        if (pauseMs > 0) await this.#options.cluster.clock.timers.sleep(pauseMs);
        const found = await (locks ? tx.getForUpdate(key) : scans ? scanFor(tx, key) : tx.get(key));
        const list = found === undefined ? [] : (JSON.parse(Buffer.from(found).toString()) as Json[]);
        if (kind === 'append') tx.put(key, JSON.stringify([...list, element]));
        answers.push([kind, key, kind === 'append' ? element : list]);
      }
      return answers;
    };
    await this.#settle(`txn ${JSON.stringify(steps)}`, call, isolation, run);
  }

  async #transfer(caller: number): Promise<void> {
    const from = this.#random.integer(0, accounts.length);
    const to = (from + this.#random.integer(1, accounts.length)) % accounts.length;
    const [giver, taker] = [accounts[from] ?? 'anna', accounts[to] ?? 'bert'];
    const amount = this.#random.integer(1, 30);
    const call = this.#options.banks.invoke(caller, 'transfer', '', { giver, taker, amount });
    await this.#settle(`transfer ${amount} from ${giver} to ${taker}`, call, 'snapshot', async (tx) => {
      const [left, right] = [await balanceOf(tx, giver), await balanceOf(tx, taker)];
      const moved = Math.min(amount, left);
      tx.put(accountKey(giver), String(left - moved));
      tx.put(accountKey(taker), String(right + moved));
      return null;
    });
  }

  /** Deals all money out anew without reading, which lets a closure commit as of its start. */
  async #deal(caller: number): Promise<void> {
    const step = this.#random.integer(-30, 30);
    const call = this.#options.banks.invoke(caller, 'deal', '', step);
    await this.#settle(`deal in steps of ${step}`, call, 'snapshot', async (tx) => {
      const middle = (accounts.length - 1) / 2;
      for (const [at, account] of accounts.entries())
        tx.put(accountKey(account), String(firstBalance + (at - middle) * step));
      return null;
    });
  }

  async #count(caller: number): Promise<void> {
    const call = this.#options.banks.invoke(caller, 'read', '');
    await this.#settle('count all money', call, 'snapshot', async (tx) => {
      const found: Record<string, Json> = {};
      for await (const { key, value } of tx.scan({ prefix: accountKey('') })) {
        found[Buffer.from(key).toString().slice(accountKey('').length)] = Number(Buffer.from(value).toString());
      }
      return found;
    });
  }

  /** Runs a transaction, by hand or as a closure that is run again, and notes what the client knows of its end. */
  async #settle(
    what: string,
    call: ReturnType<HistoryRecorder['invoke']>,
    isolation: 'snapshot' | 'serializable',
    run: (tx: TransactionBody<Uint8Array>) => Promise<Json>,
  ): Promise<void> {
    const life = this.#life;
    // Some callers give up on a lock soon.
    const isHasty = !this.#isJudged && this.#random.fraction() < 0.2;
    const timeoutMs = isHasty ? this.#random.integer(0, 1_500) * this.#options.timeScale : undefined;
    const attempt = async (): Promise<Json> => {
      if (this.#random.fraction() < 0.4) return life.client.transaction(run, { isolation, timeoutMs, attempts: 4 });
      await using tx = await life.client.begin({ isolation, timeoutMs });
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
      if (this.#life === life) this.#life = this.#begin();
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

/** Reads a key as a range, which finds the key in another way than `get` does. */
async function scanFor(tx: TransactionBody<Uint8Array>, key: string): Promise<Uint8Array | undefined> {
  for await (const { value } of tx.scan({ start: key, end: `${key}\0` })) return value;
  return undefined;
}

async function balanceOf(tx: TransactionBody<Uint8Array>, account: string): Promise<number> {
  return Number(Buffer.from((await tx.get(accountKey(account))) ?? []).toString());
}

function accountKey(account: string): string {
  return `account/${account}`;
}

function listKey(generation: number, list: number): string {
  return `${'bdfhjl'[list]}/${generation}`;
}
