// A scene in which many transactions patch one balance within the same milliseconds.

import { tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { clusterKeyOf, type TransactionError } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { oneOf } from '../draws.ts';
import { keysOf, requireEqual, type Scene } from './scene.ts';

const rounds = 24;
const debitsPerRound = 8;
/** Each round has more debits than its deposit covers. */
const deposit = 6;

/**
 * Each debit patches the balance and adds a receipt, and so does each deposit. In every snapshot the balance is the sum of the receipts, is not
 * below 0, and has one row in its index. One client sends each commit twice. Later the receipts, and then the rows, get regions of their own.
 */
export const racingPatches: Scene = {
  description: 'transactions patch one balance beside readers, in one region and then in several',
  async play({ cluster, random }) {
    await cluster.grow(3);
    cluster.network.clientFaults = { ...cluster.network.clientFaults, minDelayMs: 0, maxDelayMs: 2 };
    const db = cluster.createTransactionClient('auditor');
    const clients = [db, cluster.createTransactionClient('caller')];
    const repeater = cluster.createTransactionClient('repeater', { through: sendingTwice });
    const accountsOf = (client = db) => client.collection<{ cents: number }>('accounts');
    const receiptsOf = (client = db) => client.collection<{ cents: number; rate?: number | undefined }>('receipts');
    const ratesOf = (client = db) => client.collection<number>('rates');
    const pause = () => cluster.clock.timers.sleep(random.fraction() * 10);
    await cluster.run(accountsOf().createIndex('cents', { on: 'cents' }));
    const book = (client: typeof db, key: string, cents: number, mayRead = false) => {
      // A copy that the client does not know of could commit after another was left to locks, as those with reads may be.
      const readsRate = mayRead && client !== repeater;
      return client.transaction(
        async (tx) => {
          const rate = readsRate ? ((await tx.in(ratesOf(client)).get('today')) ?? 0) : undefined;
          await pause();
          requireEqual(`the run of ${key}, which only patches and adds,`, readsRate ? 1 : tx.attempt, 1);
          tx.in(receiptsOf(client)).put(key, { cents, rate });
          tx.in(accountsOf(client)).patch('acme', { increment: { cents }, min: 0, initial: { cents: 0 } });
        },
        { isolation: readsRate ? 'serializable' : 'snapshot' },
      );
    };
    const audit = async (): Promise<void> => {
      await pause();
      const snapshot = await db.snapshot();
      const accounts = snapshot.in(accountsOf());
      const cents = (await accounts.get('acme'))?.cents ?? 0;
      await pause();
      requireEqual('the sum of the receipts', (await snapshot.in(receiptsOf()).aggregate({ sum: 'cents' })).sum, cents);
      requireEqual('the balance within its bound', Math.max(0, cents), cents);
      requireEqual('the rows of the balance', await accounts.by('cents').count(), 1);
      requireEqual('a lookup of the balance', await keysOf(accounts.by('cents').scan({ equals: cents })), ['acme']);
    };
    const rates = [{ rate: 0, version: '' }];
    for (let round = 1; round <= rounds; round += 1) {
      if (round === rounds - 7) await cluster.orders.split(clusterKeyOf(collectionPrefix('receipts')));
      if (round === rounds - 3) await cluster.orders.split(clusterKeyOf(indexRowsPrefix('accounts')));
      await cluster.run(book(db, `${round}`, deposit));
      const keys = Array.from({ length: debitsPerRound }, (_, at) => `${round}/${at}`);
      const debit = (key: string) =>
        book(
          oneOf(random, round < rounds - 7 ? [...clients, repeater] : clients),
          key,
          -1,
          random.fraction() < 0.3,
        ).then(
          () => true,
          (error: TransactionError) => (error.code === 'outOfBounds' ? false : Promise.reject(error)),
        );
      const raiseRate = async () => {
        await pause();
        rates.push({ rate: round, version: await ratesOf().put('today', round) });
      };
      const [areBooked] = await cluster.run(Promise.all([Promise.all(keys.map(debit)), raiseRate(), audit(), audit()]));
      requireEqual('the number of debits that a deposit has covered', areBooked.filter(Boolean).length, deposit);
      for (const [at, key] of keys.entries()) {
        const receipt = await cluster.run(receiptsOf().getEntry(key));
        requireEqual(`the presence of the receipt ${key}`, receipt !== undefined, areBooked[at]);
        if (receipt?.value.rate === undefined) continue;
        const atCommit = rates.findLast(({ version }) => version < receipt.version)?.rate;
        requireEqual(`the rate that the serializable debit ${key} has read`, receipt.value.rate, atCommit);
      }
    }
    await cluster.run(audit());
  },
};

/** The answer is that of a second copy, which follows the first at once or after its answer. */
const sendingTwice = withAttempts((inner) => {
  let count = 0;
  return async (storeId, method, ...rest) => {
    const send = () => inner.attempt(storeId, method, ...rest);
    if (method.path !== tinykvpb.TinyKv.kvPrewrite.path) return send();
    const first = send();
    count += 1;
    if (count % 2 === 0) await first;
    return (await Promise.all([first, send()]))[1];
  };
});
