// One busy key: every transaction adds a receipt, and raises the one total of all receipts.
import type { Database } from 'flotilla';
import type { Job } from './job.ts';
import type { SqlConnection } from './sql-connections.ts';

/** The receipts in one database. */
export interface Receipts {
  load(): Promise<void>;
  /** `onRun` is called whenever the transaction's body begins. */
  charge(cents: number, onRun: () => void): Promise<void>;
  /** Reads the total, and the sum of the receipts. */
  read(): Promise<{ readonly total: number; readonly sum: number }>;
}

/** The receipts in two collections. */
export function flotillaReceipts(database: Database): Receipts {
  const receipts = database.collection<{ cents: number }>('receipts');
  const totals = database.collection<{ cents: number }>('totals');
  return {
    async load() {
      await totals.put('all', { cents: 0 });
    },
    charge: (cents, onRun) =>
      database.transaction(async (tx) => {
        onRun();
        tx.in(receipts).add({ cents });
        tx.in(totals).patch('all', { increment: { cents } });
      }),
    async read() {
      const { sum } = await receipts.aggregate({ sum: 'cents' }, { timeoutMs: 120_000 });
      return { total: (await totals.get('all'))?.cents ?? 0, sum };
    },
  };
}

/** The receipts in two tables. */
export function sqlReceipts(sql: SqlConnection): Receipts {
  let count = 0;
  return {
    load: () =>
      sql.transact('write', async (query) => {
        await query('create table receipts (id bigint primary key, cents int)');
        await query('create table totals (name text primary key, cents bigint)');
        await query("insert into totals values ('all', 0)");
      }),
    charge: (cents, onRun) =>
      sql.transact('write', async (query) => {
        onRun();
        count += 1;
        await query('insert into receipts values ($1, $2)', count, cents);
        await query('update totals set cents = cents + $2 where name = $1', 'all', cents);
      }),
    read: () =>
      sql.transact('read', async (query) => {
        const both = 'select cents as total, (select coalesce(sum(cents), 0) from receipts) as sum from totals';
        const [{ sum = 0, total = 0 } = {}] = await query<{ total?: number; sum?: number }>(both);
        return { total, sum };
      }),
  };
}

/** The total has to be the sum of the stored receipts, and those have to be the acknowledged ones, apart from unknown outcomes. */
export function receiptsJob(receipts: Receipts): Job {
  let [runs, acknowledged, unknown] = [0, 0, 0];
  const onRun = (): void => {
    runs += 1;
  };
  return {
    get runs() {
      return runs;
    },
    load: () => receipts.load(),
    async transact(random) {
      const cents = random.integer(1, 100);
      try {
        await receipts.charge(cents, onRun);
        acknowledged += cents;
        return undefined;
      } catch (thrown) {
        const { code, message } = thrown as Error & { readonly code?: string };
        if (code === 'outcomeUnknown') unknown += cents;
        return `receipt ${code ?? message}`;
      }
    },
    async check() {
      const { sum, total } = await receipts.read();
      const faults = total === sum ? [] : [`the total is ${total}, and the receipts have ${sum}`];
      if (sum < acknowledged || sum > acknowledged + unknown)
        faults.push(`the receipts have ${sum}, and ${acknowledged} were acknowledged`);
      return faults;
    },
  };
}
