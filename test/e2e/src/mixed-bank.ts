import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { clusterKeyOf } from '@flotilla/transaction';
import { connect, type Database } from 'flotilla';
import { expect } from 'vitest';
import { collectionPrefix } from './from-checkout.ts';

interface Account {
  readonly balance: number;
  readonly visits: number;
}

interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

const owners = ['ada', 'bob', 'cyd', 'dan'];
const firstBalance = 1_000;
const timeoutMs = 120_000;
/** Keeps the programs from taking the processor from the nodes. */
const pauseMs = 30;

function partsOf(db: Database) {
  return {
    accounts: db.collection<Account>('accounts'),
    ledger: db.collection<Transfer>('ledger'),
    onCall: db.collection<boolean>('on-call'),
    receipts: db.queue<string>('receipts'),
  };
}

/**
 * One application, run by a program of a release and by one of this version. Both contend for the same few keys, and share a queue with a schedule.
 *
 * Invariants: every snapshot has all the money, by keys and by the index. One of the two programs is on call. The ledger has every acknowledged
 * transfer and no failed one, and explains the balances. Each transfer's job runs, and no other.
 */
export class MixedBank {
  /** Keys at which to split regions, so that transactions take two phases. */
  static readonly boundaries: readonly Buffer[] = [
    ['accounts', 'c'],
    ['on-call', 'o'],
  ].map(([name, key]) => Buffer.from(clusterKeyOf(Buffer.concat([collectionPrefix(name!), Buffer.from(key!)]))));

  readonly #programs: Readonly<Record<'older' | 'newer', Database>>;
  /** Whether each transfer has committed; `undefined` if its outcome is unknown. */
  readonly #transfers = new Map<string, boolean | undefined>();
  readonly #visits = { least: 0, most: 0 };
  readonly #receipts = new Set<string>();
  #lostRuns = 0;
  #visitCount = 0;

  private constructor(older: Database, newer: Database) {
    this.#programs = { older, newer };
  }

  /** Connects both programs. The one of the release, which is built in `releaseRoot`, creates the data. */
  static async open(releaseRoot: string, addresses: readonly string[]): Promise<MixedBank> {
    const entry = pathToFileURL(join(releaseRoot, 'packages/flotilla/dist/main/index.js'));
    const released: { connect: typeof connect } = await import(entry.href);
    const older = await released.connect([...addresses], { timeoutMs });
    const { accounts, onCall, receipts } = partsOf(older);
    await accounts.createIndex('balance', { on: 'balance' });
    await accounts.batch(owners.map((key) => ({ type: 'put', key, value: { balance: firstBalance, visits: 0 } })));
    await onCall.batch(['older', 'newer'].map((key) => ({ type: 'put', key, value: true })));
    await receipts.schedule('often', { cron: '* * * * * *' }, 'tick');
    return new MixedBank(older, await connect([...addresses], { timeoutMs }));
  }

  /** Works while `step` runs, and until each kind of call has succeeded after its end. */
  during(step: () => Promise<void>): Promise<void> {
    return this.#run(step, 1);
  }

  /** Works until each kind of call has succeeded so often in each program. */
  work(times: number): Promise<void> {
    return this.#run(async () => {}, times);
  }

  /** Compares the data, as each program reads them, with what was acknowledged. */
  async check(): Promise<void> {
    expect(this.#lostRuns, 'the transactions have contended').toBeGreaterThan(0);
    for (const db of Object.values(this.#programs)) {
      const { accounts, ledger, receipts } = partsOf(db);
      // A tick after the last transfer's job shows that this program serves the schedule alone, too.
      this.#receipts.delete('tick');
      const worker = receipts.work(({ value }) => this.#receipts.add(value), { concurrency: 8 });
      const balances = Object.fromEntries(owners.map((owner) => [owner, firstBalance]));
      const booked = new Set<string>();
      for await (const { key, value } of ledger.scan()) {
        booked.add(key);
        balances[value.from]! -= value.amount;
        balances[value.to]! += value.amount;
      }
      expect([...this.#transfers].filter(([id, isDone]) => isDone === !booked.has(id))).toEqual([]);
      const stored = (await accounts.getMany(owners)) as Account[];
      expect(stored.map(({ balance }) => balance)).toEqual(Object.values(balances));
      const visits = stored.reduce((sum, account) => sum + account.visits, 0);
      expect(visits).toBeGreaterThanOrEqual(this.#visits.least);
      expect(visits).toBeLessThanOrEqual(this.#visits.most);
      expect(await accounts.count({ where: { balance: stored[0]!.balance } })).toBeGreaterThan(0);
      expect(await accounts.checkIndex('balance')).toMatchObject({ indexed: owners.length, faults: [] });
      await expect.poll(() => this.#receipts, { timeout: timeoutMs }).toEqual(new Set([...booked, 'tick']));
      await worker.close();
      expect(await receipts.failed()).toEqual([]);
    }
  }

  async close(): Promise<void> {
    await Promise.all(Object.values(this.#programs).map((db) => db.close()));
  }

  async #run(step: () => Promise<void>, times: number): Promise<void> {
    let isOver = false;
    const repeat = async (call: (round: number) => Promise<boolean>): Promise<void> => {
      for (let round = 0, left = times; left > 0; round++) {
        const counts = isOver;
        if ((await call(round)) && counts) left -= 1;
        await sleep(pauseMs);
      }
    };
    const program = async ([name, db]: [string, Database]): Promise<void> => {
      const worker = partsOf(db).receipts.work(({ value }) => this.#receipts.add(value), { concurrency: 4 });
      await Promise.all([
        repeat((round) => this.#transfer(db, round)),
        repeat((round) => this.#visit(db, round)),
        repeat(() => this.#changeShift(db, name)),
        repeat(() => this.#audit(db)),
      ]);
      await worker.close();
    };
    const stepped = step().finally(() => {
      isOver = true;
    });
    await Promise.all([stepped, ...Object.entries(this.#programs).map(program)]);
  }

  async #transfer(db: Database, round: number): Promise<boolean> {
    const { accounts, ledger, receipts } = partsOf(db);
    const number = this.#transfers.size;
    const id = `transfer ${number}`;
    const [from, to] = [owners[number % 4]!, owners[(number + 1 + (number % 3)) % 4]!];
    const amount = 1 + (number % 7);
    let runs = 0;
    this.#transfers.set(id, undefined);
    const transaction = db.transaction(
      async (tx) => {
        if (runs++ > 0) this.#lostRuns += 1;
        if (round % 3 === 2) await tx.in(accounts).getForUpdate(from);
        const [payer, payee] = (await tx.in(accounts).getMany([from, to])) as [Account, Account];
        tx.in(accounts).put(from, { ...payer, balance: payer.balance - amount });
        tx.in(accounts).put(to, { ...payee, balance: payee.balance + amount });
        tx.in(ledger).put(id, { from, to, amount });
        tx.in(receipts).add(id);
      },
      { isolation: round % 2 === 0 ? 'serializable' : 'snapshot' },
    );
    const isDone = await outcomeOf(transaction);
    this.#transfers.set(id, isDone);
    return isDone === true;
  }

  /** A write to the keys that the transfers contend for. The two releases send patches in different forms. */
  async #visit(db: Database, round: number): Promise<boolean> {
    const { accounts } = partsOf(db);
    const owner = owners[round % 4]!;
    const patch = { increment: { visits: 1 } };
    const visits = [
      () => accounts.patch(owner, patch),
      () => db.transaction(async (tx) => tx.in(accounts).patch(owner, patch)),
      () => accounts.update(owner, (account) => account && { ...account, visits: account.visits + 1 }),
    ];
    const isDone = await outcomeOf(visits[this.#visitCount++ % visits.length]!());
    if (isDone === true) this.#visits.least += 1;
    if (isDone !== false) this.#visits.most += 1;
    return isDone === true;
  }

  /** Each program writes only its own key, so that nothing but the check of its reads keeps both from leaving. */
  async #changeShift(db: Database, name: string): Promise<boolean> {
    const { onCall } = partsOf(db);
    const transaction = db.transaction(
      async (tx) => {
        let present = 0;
        for await (const { value } of tx.in(onCall).scan()) present += Number(value);
        expect(present, 'programs on call').toBeGreaterThan(0);
        tx.in(onCall).put(name, present < 2);
      },
      { isolation: 'serializable' },
    );
    return (await outcomeOf(transaction)) === true;
  }

  async #audit(db: Database): Promise<boolean> {
    const { accounts } = partsOf(db);
    await db.transaction(async (tx) => {
      const [byKey, byIndex] = await Promise.all([
        tx.in(accounts).getMany(owners),
        tx.in(accounts).by('balance').page({ limit: 10 }),
      ]);
      const balances = byKey.map((account) => account!.balance).sort((left, right) => left - right);
      expect(balances.reduce((sum, balance) => sum + balance)).toBe(owners.length * firstBalance);
      expect(byIndex.entries.map(({ value }) => value.balance)).toEqual(balances);
    });
    return true;
  }
}

/** Whether a write has committed; `undefined` if that is unknown. A write may use up its runs, and any other failure is a fault. */
async function outcomeOf(write: Promise<unknown>): Promise<boolean | undefined> {
  try {
    await write;
    return true;
  } catch (error) {
    const { code } = error as { code?: unknown };
    if (code !== 'conflict' && code !== 'outcomeUnknown') throw error;
    return code === 'conflict' ? false : undefined;
  }
}
