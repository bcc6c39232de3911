// A scene in which serializable transactions commit within the same milliseconds as the writes that they must not overlook.

import { collectionPrefix } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import type { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionError } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { requireEqual, type Scene } from './scene.ts';

const rounds = 48;
/** In so many last rounds a range goes on in another region, of which the clients have not heard. */
const splitRounds = 8;
const unwatchedCommits = 8;
const addOne = { increment: 1, initial: 0 };
const callers = [0, 1, 2, 3];
const reading = ['keys', 'range', 'where'] as const;
const ways = [...reading, 'keys', 'put', 'across regions'] as const;

type Way = (typeof ways)[number];

interface Seat {
  readonly isTaken: true;
  readonly seen?: number;
}

/**
 * In each round some callers add an entry each. A serializable transaction stores there how many entries of the round it has seen, and that has
 * to be the number of those with an earlier version.
 */
export const racingCheckedCommits: Scene = {
  description:
    'serializable transactions in one region race with each other, with single writes and with commits across regions',
  options: { transactionLimits: { unwatchedCommits } },
  async play({ cluster, random }) {
    await cluster.grow(3);
    const allocateAtOnce = cluster.scheduler.allocateTimestamps.bind(cluster.scheduler);
    delayTimestamps(cluster, random);
    await cluster.orders.split(clusterKeyOf(collectionPrefix('zone')));
    cluster.network.clientFaults = { ...cluster.network.clientFaults, minDelayMs: 0, maxDelayMs: 2 };
    const clients = callers.map((caller) => cluster.createTransactionClient(`caller ${caller}`));
    const clientOf = (caller: number) => clients[caller] as (typeof clients)[number];
    const seatsOf = (caller: number) => clientOf(caller).collection<Seat>('seats');
    const countOf = (caller: number) => clientOf(caller).collection<number>('count');
    for (let round = 0; round < rounds; round += 1) {
      const prefix = `${round}/`;
      cluster.scheduler.timestampsAtOnce = round % 5 === 4 ? allocateAtOnce : undefined;
      // Transactions that wait for a common key share a round of their committer.
      const isShared = round % 6 === 1;
      const keys = callers.map((caller) => `${prefix}${caller}`);
      // By then the transactions have read. Each write follows a few milliseconds later.
      const cue = cluster.clock.timers.sleep(25);
      const pause = (way: Way) =>
        cue.then(() => cluster.clock.timers.sleep(random.fraction() * (way === 'put' || isShared ? 2 : 8)));
      const add = (caller: number, way: Way): Promise<unknown> => {
        const [client, key] = [clientOf(caller), `${prefix}${caller}`];
        if (way === 'put') return pause(way).then(() => seatsOf(caller).put(key, { isTaken: true }));
        const options = { isolation: 'serializable', attempts: oneOf(random, [1, 10]) } as const;
        const adding = client.transaction(async (tx) => {
          const seats = tx.in(seatsOf(caller));
          const range = way === 'where' ? { prefix, where: { isTaken: true as const } } : { prefix };
          const seen = way === 'keys' ? (await seats.getMany(keys)).filter(Boolean).length : await seats.count(range);
          await pause(way);
          seats.put(key, { isTaken: true, seen });
          if (isShared) tx.in(countOf(caller)).patch('all', addOne);
          if (way === 'across regions') tx.in(client.collection('zone')).put(key, 1);
        }, options);
        return adding.catch(unlessConflict);
      };
      if (round >= rounds - splitRounds)
        await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('seats'), Buffer.from(`${prefix}2`)])));
      // In a crowd, another conflict mostly hides the one that was overlooked.
      const adding =
        round % 3 === 0
          ? callers.map((caller) => add(caller, oneOf(random, ways)))
          : [add(1, oneOf(random, reading)), add(2, isShared ? oneOf(random, reading) : 'put')];
      if (isShared) adding.push(cue.then(() => countOf(0).patch('all', addOne)));
      await cluster.run(Promise.all(adding));
      const found = await cluster.run(Promise.all(keys.map((key) => seatsOf(1).getEntry(key))));
      const entries = found.filter((entry) => entry !== undefined);
      for (const { key, value, version } of entries) {
        const earlier = entries.filter((other) => other.version < version).length;
        requireEqual(`the count that the transaction of ${key} has committed`, value.seen ?? earlier, earlier);
      }
    }
    await changesOutsideCommitList(cluster);
  },
};

/** A range has changed although the leader's list of commits has none of its keys. */
async function changesOutsideCommitList(cluster: TestCluster): Promise<void> {
  const client = cluster.createTransactionClient('the late caller');
  const desks = client.collection<number>('desks');
  const writeOthers = async () => {
    for (let at = 0; at <= 2 * unwatchedCommits; at += 1) await desks.put(`other ${at}`, at);
  };
  const requireConflict = async (what: string, prefix: string, change: () => Promise<unknown>) => {
    const tx = await client.begin({ isolation: 'serializable' });
    tx.in(desks).put('count', await tx.in(desks).count({ prefix }));
    await change();
    const outcome = await tx.commit().catch((error: TransactionError) => error.code);
    requireEqual(`a commit after ${what} in its range`, outcome, 'conflict');
  };
  // By these writes the leader also learns its region's locks.
  await cluster.run(writeOthers());
  await cluster.run(requireConflict('a forgotten write', 'a', () => desks.put('a', 1).then(writeOthers)));
  await cluster.run(desks.put('b', 1, { ttlMs: 60_000 }));
  const expire = async () => {
    for (const { runtime } of cluster.nodes) runtime.clock.jumpWall(61_000);
  };
  await cluster.run(requireConflict('an expiry', 'b', expire));
}

/** Timestamps take time, in which other writes pass a commit that is being checked. Such a commit asks for two. */
function delayTimestamps({ clock, scheduler }: TestCluster, random: Random): void {
  const allocate = scheduler.allocateTimestamps.bind(scheduler);
  const allocateTimestamps = async (count: number) => {
    const last = allocate(count);
    await clock.timers.sleep(random.fraction() * oneOf(random, count > 1 ? [2, 10, 10] : [3, 3, 20]));
    return last;
  };
  Object.assign(scheduler, { allocateTimestamps });
}

function unlessConflict(error: TransactionError): void {
  if (error.code !== 'conflict') throw error;
}
