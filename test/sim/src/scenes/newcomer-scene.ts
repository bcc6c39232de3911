// A scene in which clients learn of indexes in the middle of a commit.
import { tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { clusterKeyOf, type JoinCalls } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { oneOf } from '../draws.ts';
import { keysOf, requireEqual, type Scene } from './scene.ts';

interface Tally {
  readonly count: number;
  readonly by: string;
}

const names = ['audit', 'users'];
const roundsPerLayout = 16;
/** The commit needs a few round trips, and the repetition of a request. */
const soonMs = 500;

/**
 * In each round a new client, which knows the indexes of some collections, counts up a key in each of two. It draws the level, the way to run
 * its transaction, its calls, and an answer that is lost. Nobody else writes, so every transaction has to commit, once and soon.
 */
export const newcomersWithoutIndexes: Scene = {
  description: 'transactions of new clients learn of indexes while they commit, also after a lost answer',
  async play({ cluster, random, trace }) {
    await cluster.grow(1);
    const admin = cluster.createTransactionClient('admin');
    for (const name of names) {
      const tallies = admin.collection<Tally>(name);
      await cluster.run(tallies.createIndex('by', { on: 'by', unique: random.fraction() < 0.5 }));
      await cluster.run(tallies.put('all', { count: 0, by: 'admin' }));
    }
    let count = 0;
    const playRound = async (by: string): Promise<void> => {
      const db = cluster.createTransactionClient(by, { through: losingAnswer(oneOf(random, [0, 0, 1, 2])) });
      for (const name of names) if (random.fraction() < 0.4) await cluster.run(db.collection(name).put('other', 0));
      const isolation = oneOf(random, ['snapshot', 'serializable', 'serializable'] as const);
      const attempts = oneOf(random, ['by hand', 'by hand', 1, 10] as const);
      const calls = names.map((name) => ({
        name,
        read: oneOf(random, [undefined, undefined, 'get', 'getForUpdate'] as const),
        isPatch: random.fraction() < 0.6,
      }));
      trace.note(JSON.stringify({ by, isolation, attempts, calls }));
      const body = async (tx: JoinCalls): Promise<void> => {
        for (const { isPatch, name, read } of calls) {
          const tallies = tx.in(db.collection<Tally>(name));
          if (read !== undefined) await tallies[read]('all');
          if (isPatch) tallies.patch('all', { increment: { count: 1 }, set: { by } });
          else tallies.put('all', { count: count + 1, by });
        }
      };
      const transact = async (): Promise<void> => {
        if (attempts !== 'by hand') return db.transaction(body, { attempts, isolation });
        await using tx = await db.begin({ isolation });
        await body(tx);
        await tx.commit();
      };
      const beganMs = cluster.world.nowMs;
      const outcome = await cluster.run(transact().then(() => 'a commit', String));
      requireEqual(`the transaction of ${by}`, outcome, 'a commit');
      requireEqual(`whether ${by} has waited`, cluster.world.nowMs - beganMs > soonMs, false);
      count += 1;
      await cluster.run(db.close());
      for (const name of names) {
        const tallies = admin.collection<Tally>(name);
        requireEqual(`the tally of ${name}`, await cluster.run(tallies.get('all')), { count, by });
        requireEqual(`a lookup in ${name}`, await cluster.run(keysOf(tallies.by('by').scan({ equals: by }))), ['all']);
      }
    };
    for (const bound of [undefined, collectionPrefix('b'), indexRowsPrefix('users')]) {
      if (bound !== undefined) await cluster.orders.split(clusterKeyOf(bound));
      for (let round = 0; round < roundsPerLayout; round += 1) await playRound(`client ${count + 1}`);
    }
    for (const name of names)
      requireEqual(`the check of ${name}`, (await cluster.run(admin.collection(name).checkIndex('by'))).faults, []);
  },
};

/** Loses the answer to the prewrite with this number, which begins with 1. */
function losingAnswer(lost: number) {
  return withAttempts((inner) => {
    let count = 0;
    return async (storeId, method, ...rest) => {
      const isLost = method.path === tinykvpb.TinyKv.kvPrewrite.path && ++count === lost;
      const outcome = await inner.attempt(storeId, method, ...rest);
      return isLost ? { type: 'broken', cause: new Error('the answer is lost') } : outcome;
    };
  });
}
