// Each transfer changes two accounts, adds a line to a journal, and replaces a receipt of its payer. So the journal of a restored database
// tells what all its other keys must be, and the times of the calls tell which lines it must have. Nothing here knows of timestamps.
import type { Random } from '@flotilla/runtime';

/** The calls of a transaction that a transfer needs. */
export interface LedgerTransaction {
  get(key: string): Promise<string | undefined>;
  put(key: string, value: string): unknown;
  delete(key: string): unknown;
}

/** Runs a body as a transaction, perhaps several times. */
export type Transact = (body: (transaction: LedgerTransaction) => Promise<void>) => Promise<unknown>;

/** All keys of a database, with their values. */
export type LedgerState = ReadonlyMap<string, string>;

interface Transfer {
  readonly id: string;
  readonly from: number;
  readonly to: number;
  readonly amount: number;
  readonly beganMs: number;
  acknowledgedMs?: number | undefined;
}

interface Account {
  balance: number;
  payments: number;
}

/** The number of accounts. Their keys are `accountKeyOf` each number below it. */
export const accountCount = 12;

/** The key of an account. Its receipts and its lines of the journal follow it, so that they move with it from region to region. */
export function accountKeyOf(account: number): string {
  return `account/${String(account).padStart(2, '0')}`;
}

/** Makes transfers, remembers them, and judges what a restore has brought back. */
export class TransferLedger {
  /** Why the latest transfer that has failed did so. */
  lastFailure: unknown;
  readonly #nowMs: () => number;
  readonly #transfers: Transfer[] = [];

  /** `nowMs` is the Unix time. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get acknowledged(): number {
    return this.#transfers.filter(({ acknowledgedMs }) => acknowledgedMs !== undefined).length;
  }

  /** Resolves with whether the transfer was acknowledged. */
  async transfer(transact: Transact, random: Random): Promise<boolean> {
    const from = random.integer(0, accountCount);
    const to = (from + random.integer(1, accountCount)) % accountCount;
    const id = `${accountKeyOf(from)}/journal/${this.#transfers.length}`;
    const transfer: Transfer = { id, from, to, amount: random.integer(1, 100), beganMs: this.#nowMs() };
    this.#transfers.push(transfer);
    try {
      await transact((transaction) => book(transaction, transfer));
    } catch (error) {
      this.lastFailure = error;
      return false;
    }
    transfer.acknowledgedMs = this.#nowMs();
    return true;
  }

  /**
   * What is wrong with the state as that of a moment, if anything. `last` is the state of the database at its end, and `slackMs` how far
   * the archive's times may be from those of this ledger.
   */
  judge(
    state: LedgerState,
    { atMs, last, slackMs }: { readonly atMs: number; readonly last: LedgerState; readonly slackMs: number },
  ): string | undefined {
    for (const { acknowledgedMs = Number.POSITIVE_INFINITY, beganMs, id } of this.#transfers) {
      if (!state.has(id)) {
        if (acknowledgedMs < atMs - slackMs) return `it lacks ${id}, acknowledged ${atMs - acknowledgedMs} ms before`;
      } else if (!last.has(id)) return `it has ${id}, which the database has never committed`;
      else if (beganMs > atMs + slackMs) return `it has ${id}, begun ${beganMs - atMs} ms later`;
    }
    const expected = stateAfter(this.#transfers.filter(({ id }) => state.has(id)));
    for (const key of new Set([...expected.keys(), ...state.keys()])) {
      if (state.get(key) === expected.get(key) || !key.startsWith('account/')) continue;
      return `${key} is ${state.get(key)?.slice(0, 40)}, and by the journal it is ${expected.get(key)?.slice(0, 40)}`;
    }
    return undefined;
  }

  /** What is wrong with the state of a database that goes on in the place of another. The transfers that it may lack, from `sinceMs` on, are given up. */
  judgeSuccessor(state: LedgerState, sinceMs: number): string | undefined {
    for (const transfer of this.#transfers) {
      if (!state.has(transfer.id) && (transfer.acknowledgedMs ?? 0) >= sinceMs) transfer.acknowledgedMs = undefined;
    }
    return this.judge(state, { atMs: this.#nowMs() + 1, last: state, slackMs: 0 });
  }
}

async function book(transaction: LedgerTransaction, { amount, from, id, to }: Transfer): Promise<void> {
  const read = async (account: number): Promise<Account> =>
    JSON.parse((await transaction.get(accountKeyOf(account))) ?? '{"balance":0,"payments":0}');
  const [payer, payee] = await Promise.all([read(from), read(to)]);
  const payments = payer.payments + 1;
  await transaction.put(accountKeyOf(from), JSON.stringify({ balance: payer.balance - amount, payments }));
  await transaction.put(accountKeyOf(to), JSON.stringify({ ...payee, balance: payee.balance + amount }));
  await transaction.put(id, `${amount} to ${to}`);
  await transaction.delete(receiptKeyOf(from, payments - 1));
  await transaction.put(receiptKeyOf(from, payments), receiptOf(payments));
}

function stateAfter(transfers: readonly Transfer[]): LedgerState {
  const state = new Map<string, string>();
  const accounts = new Map<number, Account>();
  const change = (account: number, amount: number): void => {
    const { balance = 0, payments = 0 } = accounts.get(account) ?? {};
    accounts.set(account, { balance: balance + amount, payments: amount < 0 ? payments + 1 : payments });
  };
  for (const { amount, from, id, to } of transfers) {
    change(from, -amount);
    change(to, amount);
    state.set(id, `${amount} to ${to}`);
  }
  for (const [number, account] of accounts) {
    state.set(accountKeyOf(number), JSON.stringify(account));
    if (account.payments > 0) state.set(receiptKeyOf(number, account.payments), receiptOf(account.payments));
  }
  return state;
}

function receiptKeyOf(account: number, payment: number): string {
  return `${accountKeyOf(account)}/receipt/${payment}`;
}

/** Some receipts are long, since a store keeps long values in records of their own. */
function receiptOf(payment: number): string {
  return `receipt ${payment}`.padEnd(payment % 4 === 0 ? 400 : 0, '.');
}
