// Scenes in which a reader needs a version that is not the newest committed one of its key.
import { tinykvpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { keysOf, requireEqual, type Scene } from './scene.ts';

/** The version is older than the safe point, but the commit that replaces it is not. */
export const collectionBeforeOverwrite: Scene = {
  description: 'garbage is collected up to a time between two writes of a key, and a snapshot reads the first write',
  async play({ cluster }) {
    await cluster.grow(3);
    const database = cluster.createTransactionClient('the writer');
    const items = database.collection<string>('items');
    await cluster.run(items.put('key', 'old'));
    await cluster.sleep(3_000);
    // A leader's first collection makes its list of garbage, and the second uses that list.
    await cluster.run(database.collect(2_000));
    const snapshot = await cluster.run(database.snapshot());
    await cluster.run(items.put('key', 'new'));
    await cluster.run(database.collect(1_000));
    requireEqual('a get in the snapshot', await cluster.run(snapshot.in(items).get('key')), 'old');
  },
};

/** A scan can find such a key only by its lock. */
export const scanOverFirstLocks: Scene = {
  description: 'a scan meets the new keys of an acknowledged transaction whose locks are still there',
  async play({ cluster }) {
    await cluster.grow(3);
    await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('items'), Buffer.from('m')])));
    let heldCommits = 0;
    const through = withAttempts((inner) => async (storeId, method, ...rest) => {
      if (method.path === tinykvpb.TinyKv.kvCommit.path) {
        heldCommits += 1;
        await cluster.clock.timers.sleep(1_000);
      }
      return inner.attempt(storeId, method, ...rest);
    });
    const writer = cluster.createTransactionClient('the writer', { through });
    const keys = ['a', 'z'];
    await cluster.run(
      writer.transaction(async (tx) => {
        for (const key of keys) tx.in(writer.collection('items')).put(key, key);
      }),
    );
    const items = cluster.createTransactionClient('the reader').collection('items');
    requireEqual('a scan', await cluster.run(keysOf(items.scan())), keys);
    assert(heldCommits > 0, 'the transaction has left locks');
  },
};
