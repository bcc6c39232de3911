// Scenes in which a read meets a limit that its data reach only by rare chance.
import { requireEqual, type Scene } from './scene.ts';

/** The store answers the first gets of the batch, and the client has to ask for the others again. */
export const batchBeyondAnswer: Scene = {
  description: 'the gets of one turn have more bytes than one answer takes',
  options: { transactionLimits: { bytesPerScan: 400 } },
  async play({ cluster, random }) {
    await cluster.grow(3);
    const database = cluster.createTransactionClient('the reader');
    const items = database.collection<string>('items');
    const values = Array.from({ length: random.integer(4, 12) }, (_, place) =>
      `${place}`.repeat(random.integer(300, 500)),
    );
    for (const [place, value] of values.entries()) await cluster.run(items.put(`k${place}`, value));
    const found = await cluster.run(
      database.transaction((tx) => Promise.all(values.map((_, place) => tx.in(items).get(`k${place}`)))),
    );
    requireEqual(
      'a turn of gets, of which each is right or not,',
      found.map((value, place) => value === values[place]),
      values.map(() => true),
    );
  },
};

/** The engine reads such a key by itself, and the ranges around it by an iterator. */
export const scanOverOverwrittenKey: Scene = {
  description: 'a scan passes a key that has been overwritten very often',
  options: { engineLimits: { overwritesPerSeek: 3 } },
  async play({ cluster, random }) {
    await cluster.grow(3);
    const client = cluster.createClient('the writer');
    const keys = ['a', 'b', 'c', 'd'];
    const busy = keys[random.integer(0, keys.length)] as string;
    for (const key of [...keys, ...Array<string>(random.integer(4, 9)).fill(busy)])
      await cluster.run(client.put(key, key));
    // The engine counts the puts only when it writes them out of memory.
    await cluster.sleep(5_000);
    const pairs = await cluster.run(client.scan());
    requireEqual(
      'a scan',
      pairs,
      keys.map((key) => ({ key, value: key })),
    );
  },
};
