// A scene in which a region boundary lies between what transactions read and what they write.

import { clusterKeyOf } from '@flotilla/transaction';
import { requireEqual, type Scene } from './scene.ts';

const clusterKey = (key: string) => clusterKeyOf(Buffer.from(key));
const hex = (key: Uint8Array) => Buffer.from(key).toString('hex');

/** Only the `extent` of a prewrite tells a leader of the keys in other regions. Without it the scheduler would never undo such a split. */
export const commitsAcrossBoundary: Scene = {
  description: 'a leader reports the commits that a region boundary makes dearer',
  options: { config: { loadScale: 80, storeHeartbeatIntervalMs: 500 } },
  async play({ cluster }) {
    await cluster.grow(1);
    await cluster.orders.split(clusterKey('m'));
    const { storeId } = await cluster.awaitLeader();
    const client = cluster.createTransactionClient('client');
    const spans = new Set<string>();
    for (let round = 0; round < 60; round += 1) {
      await cluster.run(
        client.transaction(async (tx) => {
          await tx.get('z');
          tx.put('a', String(round));
        }),
      );
      await cluster.sleep(50);
      for (const { partings } of cluster.scheduler.storeStats(storeId)?.load?.replicas ?? [])
        for (const { firstKey, lastKey } of partings?.samples ?? []) spans.add(`${hex(firstKey)} ${hex(lastKey)}`);
    }
    const whole = `${hex(clusterKey('a'))} ${hex(clusterKey('z'))}`;
    requireEqual('the search for the whole transaction among the sampled commits', spans.has(whole), true);
  },
};
