// Scenes in which a writer or a reader of an index knows too little, or a build loses its caller.
import { type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import type { TestCluster, TransactionClientPlan } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { keysOf, requireEqual, type Scene, type Setting } from './scene.ts';

interface User {
  readonly team: string;
  readonly town: string;
}

const user: User = { team: 'red', town: 'Bergen' };
const buildLimitMs = 90_000;

function connect(cluster: TestCluster, name: string, plan?: TransactionClientPlan) {
  const database = cluster.createTransactionClient(name, plan);
  return { database, users: database.collection<User>('users') };
}

/** Three stores with a few equal users, and the client that has written them. */
async function withUsers({ cluster, random }: Setting) {
  await cluster.grow(3);
  const owner = connect(cluster, 'the owner');
  const keys = Array.from({ length: random.integer(3, 10) }, (_, number) => `a${number}`);
  for (const key of keys) await cluster.run(owner.users.put(key, user));
  return { ...owner, keys };
}

/** The leader has to refuse the transaction once, so that the client learns of the new index. */
export const writerOfFormerIndexes: Scene = {
  description: 'a transaction of a client that knows one index, after another client has built a second',
  async play(setting) {
    const { cluster } = setting;
    const { database, keys, users } = await withUsers(setting);
    const write = (key: string) => cluster.run(database.transaction(async (tx) => tx.in(users).put(key, user)));
    await cluster.run(users.createIndex('team', { on: 'team' }));
    await write('b');
    const builder = connect(cluster, 'the builder');
    await cluster.run(builder.users.createIndex('town', { on: 'town' }));
    await write('c');
    const found = await cluster.run(keysOf(builder.users.by('town').scan(user.town)));
    requireEqual('a lookup in the second index', found, [...keys, 'b', 'c']);
  },
};

/** The new region has no catalog, and has to ask for it. */
export const writerBehindSplit: Scene = {
  description: 'a new client writes to a region that begins in the middle of an indexed collection',
  async play(setting) {
    const { cluster } = setting;
    const { keys, users } = await withUsers(setting);
    await cluster.run(users.createIndex('team', { on: 'team' }));
    await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('users'), Buffer.from('m')])));
    await cluster.run(connect(cluster, 'the newcomer').users.put('z', user));
    requireEqual('a lookup', await cluster.run(keysOf(users.by('team').scan(user.team))), [...keys, 'z']);
  },
};

/** The second region has no catalog and nothing to index, so only the builder's fence tells it of the new index. */
export const formerWriterBehindSplit: Scene = {
  description: 'a client that knows one index writes to an empty region, after another client has built a second',
  async play(setting) {
    const { cluster } = setting;
    const { keys, users } = await withUsers(setting);
    await cluster.run(users.createIndex('team', { on: 'team' }));
    await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('users'), Buffer.from('m')])));
    await cluster.run(users.put('y', user));
    await cluster.run(users.delete('y'));
    const builder = connect(cluster, 'the builder');
    await cluster.run(builder.users.createIndex('town', { on: 'town' }));
    await cluster.run(users.put('z', user));
    const found = await cluster.run(keysOf(builder.users.by('town').scan(user.town)));
    requireEqual('a lookup in the second index', found, [...keys, 'z']);
  },
};

/** The first region's page is short, and yet not the last. */
export const lookupAcrossRegions: Scene = {
  description: 'a region ends between the index rows of one value',
  async play(setting) {
    const { cluster, random } = setting;
    const { keys, users } = await withUsers(setting);
    await cluster.run(users.createIndex('team', { on: 'team' }));
    const rowsPrefix = Buffer.from(indexRowsPrefix('users'));
    const rows: Uint8Array[] = [];
    const through = withAttempts((inner) => async (storeId, method, ...rest) => {
      const outcome = await inner.attempt(storeId, method, ...rest);
      if (outcome.type === 'answered' && method.path === tinykvpb.TinyKv.kvScan.path) {
        const { pairs } = outcome.response as kvrpcpb.ScanResponse;
        rows.push(...pairs.map(({ key }) => key).filter((key) => Buffer.from(key).indexOf(rowsPrefix) === 0));
      }
      return outcome;
    });
    const index = connect(cluster, 'the reader', { through }).users.by('team');
    await cluster.run(keysOf(index.scan(user.team)));
    assert(rows.length === keys.length, 'the lookup has shown its rows', { rows: rows.length });
    await cluster.orders.split(clusterKeyOf(rows[random.integer(1, rows.length)] as Uint8Array));
    // The first lookups still have the former route.
    for (let turn = 0; turn < 2; turn += 1) {
      requireEqual('a lookup', await cluster.run(keysOf(index.scan(user.team))), keys);
      requireEqual('a lookup of a page', await cluster.run(keysOf(index.scan({ equals: user.team, limit: 20 }))), keys);
    }
  },
};

/** No client asks for the index again, so only a store can finish the build. */
export const abandonedBuild: Scene = {
  description: 'the caller of createIndex dies as soon as the build is recorded',
  // With this option the stores also look for abandoned builds.
  options: { sweepsExpiredKeys: true },
  async play(setting) {
    const { cluster } = setting;
    const { keys, users } = await withUsers(setting);
    const states = async () => (await cluster.run(users.indexes())).map(({ state }) => state);
    // Each builder lives for one message more.
    for (let messages = 1; (await states()).length === 0; messages += 1) {
      assert(messages < 100, 'a builder has recorded its build');
      const life = new Life(`builder ${messages}`, { cluster, timeScale: 0.25, answers: new TxnAnswers() });
      life.dieAfter(messages);
      await cluster.run(
        Promise.race([life.client.collection<User>('users').createIndex('team', { on: 'team' }), life.died]),
      );
    }
    for (const endMs = cluster.world.nowMs + buildLimitMs; (await states())[0] !== 'ready'; await cluster.sleep(1_000))
      if (cluster.world.nowMs > endMs)
        throw new ViolationError(`a build is unfinished ${buildLimitMs / 1_000} s after its caller's death`);
    requireEqual('a lookup', await cluster.run(keysOf(users.by('team').scan(user.team))), keys);
  },
};
