// A scene in which leaders write, delete and remove pages of an index's rows, each beside what could spoil that.
import { dataRange } from '@flotilla/engine';
import { flotillapb, type kvrpcpb } from '@flotilla/protocol';
import { indexRowsPrefix, prefixEnd } from '@flotilla/region';
import { assert, type Random } from '@flotilla/runtime';
import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { keysOf, requireEqual, type Scene } from './scene.ts';

const { kvClearEntries, kvFillRows } = flotillapb.Transactions;
const lifetimeMs = 10_000;
const patience = { timeoutMs: 90_000 };
const rowsPrefix = indexRowsPrefix('users');

/** Each run of the build is overtaken by a writer, the clear loses an answer, and a snapshot outlasts the drop. */
export const indexFromBuildToRemoval: Scene = {
  description:
    'an index is built beside a writer, cleared with a lost answer, dropped and removed, with splits and crashes',
  options: {
    transactionLimits: {
      clearedPerRequest: 5,
      keysPerHeadRead: 1,
      probedRows: 2,
      removedPerRequest: 7,
      rowBytesPerStep: 2_500,
    },
  },
  async play({ cluster, random }) {
    await cluster.grow(3);
    const database = cluster.createTransactionClient('the owner');
    const users = database.collection<{ readonly team: number }>('users');
    const teams = new Map(Array.from({ length: random.integer(12, 40) }, (_, at) => [`u${10 + at}`, at % 3]));
    const keysIn = (team: number) => [...teams.keys()].filter((key) => teams.get(key) === team);
    await cluster.run(users.batch([...teams].map(([key, team]) => ({ type: 'put', key, value: { team } }))));
    const rowKeys: Uint8Array[] = [];
    let losesAnswer = true;
    const through = withAttempts((inner) => async (storeId, method, request, ...rest) => {
      if (method.path === kvFillRows.path) {
        const { keys, values } = request as kvrpcpb.FillRowsRequest;
        const key = Buffer.from(values[0] as Uint8Array).toString('latin1', 1);
        rowKeys.push(...keys);
        teams.set(key, 3);
        await users.put(key, { team: 3 }, patience);
      }
      const outcome = await inner.attempt(storeId, method, request, ...rest);
      if (method.path !== kvClearEntries.path || outcome.type !== 'answered' || !losesAnswer) return outcome;
      losesAnswer = !(outcome.response as kvrpcpb.ClearEntriesResponse).count;
      return losesAnswer ? outcome : { type: 'broken', cause: new Error('the answer is lost') };
    });
    const worker = cluster.createTransactionClient('the worker', { through, config: { scanPagePairs: 6 } });
    const index = worker.collection('users').by('team');
    const splitRows = () =>
      cluster.orders.split(clusterKeyOf(rowKeys[random.integer(0, rowKeys.length)] as Uint8Array));
    const checkRows = async (when: string): Promise<void> =>
      requireEqual(`the check ${when}`, (await cluster.run(users.checkIndex('team', patience))).faults, []);

    const building = worker.collection('users').createIndex('team', { on: 'team', ...patience });
    await cluster.sleep(random.integer(0, 100));
    await crashLeaderOfRows(cluster);
    await cluster.run(building, 120_000);
    await checkRows('after the build');

    // The leader deletes the first team alone, and the second needs transactions.
    for (const team of [0, 1]) {
      requireEqual('the clear', await cluster.run(index.clear(team, patience)), keysIn(team).length);
      await checkRows('after the clear');
      if (team === 0) await splitRows();
    }
    assert(!losesAnswer || keysIn(0).length === 0, 'the clear has lost an answer');
    await clearBesideWriter(cluster, random);

    await cluster.sleep(lifetimeMs + 2_000);
    const snapshot = await cluster.run(database.snapshot());
    await cluster.run(users.dropIndex('team', patience));
    await cluster.run(database.collect(lifetimeMs));
    const found = await cluster.run(keysOf(snapshot.in(users).by('team').scan(2)));
    requireEqual('a lookup in a snapshot from before the drop', found, keysIn(2));
    await cluster.run(Promise.resolve(snapshot[Symbol.asyncDispose]()));

    await cluster.sleep(lifetimeMs + 2_000);
    const collecting = database.collect(lifetimeMs).catch(() => {});
    await cluster.sleep(random.integer(0, 300));
    await crashLeaderOfRows(cluster);
    await cluster.run(
      collecting.then(() => database.collect(lifetimeMs)),
      120_000,
    );
    await cluster.sleep(5_000);
    const rows = dataRange('write', clusterKeyOf(rowsPrefix), clusterKeyOf(prefixEnd(rowsPrefix)));
    for (const { kvEngine, name } of cluster.nodes)
      requireEqual(`a count of the rows of ${name}`, (await cluster.run(kvEngine.scan(rows))).length, 0);
  },
};

/** With each page of the clear comes a put to its last entry, which may be applied between the leader's read and its second step. */
async function clearBesideWriter(cluster: TestCluster, random: Random): Promise<void> {
  const notes = cluster.createTransactionClient('the writer').collection<{ readonly n: number }>('notes');
  const keys = Array.from({ length: 60 }, (_, at) => `n${10 + at}`);
  await cluster.run(
    notes.batch(
      keys.map((key) => ({ type: 'put', key, value: { n: 0 } })),
      patience,
    ),
  );
  await cluster.run(notes.createIndex('n', { on: 'n', ...patience }), 120_000);
  const puts = new Map<string, Promise<unknown>>();
  const through = withAttempts((inner) => async (storeId, method, request, ...rest) => {
    const key = method.path === kvClearEntries.path ? keys[5 * puts.size + 4] : undefined;
    if (key !== undefined) {
      const pause = cluster.clock.timers.sleep(random.integer(0, 10));
      puts.set(
        key,
        pause.then(() => notes.put(key, { n: 1 }, patience)),
      );
    }
    return inner.attempt(storeId, method, request, ...rest);
  });
  const clearing = cluster.createTransactionClient('the clearer', { through }).collection('notes');
  await cluster.run(clearing.clear({ prefix: 'n' }, patience), 120_000);
  await cluster.run(Promise.all(puts.values()));
  requireEqual('a scan after the clear', await cluster.run(keysOf(notes.scan())), [...puts.keys()]);
  requireEqual('the check of the notes', (await cluster.run(notes.checkIndex('n', patience))).faults, []);
}

async function crashLeaderOfRows(cluster: TestCluster): Promise<void> {
  const node =
    cluster.leader(cluster.scheduler.mustRegion(clusterKeyOf(rowsPrefix)).id) ?? (cluster.nodes[0] as TestNode);
  cluster.crash(node);
  await cluster.restart(node);
}
