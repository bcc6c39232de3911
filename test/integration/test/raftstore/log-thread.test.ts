// A sole store writes its log on its own thread unless that thread has other work.
import type { WriteOptions } from '@flotilla/engine';
import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test('the log is written in the pool while another caller reads, and by the thread for a lone caller', async () => {
  await using cluster = await TestCluster.start(1, { syncMs: { min: 1, max: 2 } });
  const notes = cluster.createTransactionClient('client').collection('notes');
  const { kvEngine, raftEngine } = await cluster.awaitLeader();
  await cluster.run(notes.put('first', 1));
  const writes: WriteOptions[] = [];
  const write = raftEngine.write.bind(raftEngine);
  raftEngine.write = (batch, options) => {
    writes.push(options);
    return write(batch, options);
  };
  const busyWritesOf = async (puts: number): Promise<number> => {
    writes.length = 0;
    for (let at = 0; at < puts; at += 1) await cluster.run(notes.put(`key ${at}`, at));
    // The store writes a few records of its own meanwhile.
    expect(writes.filter(({ sync }) => sync).length).toBeGreaterThanOrEqual(puts);
    return writes.filter(({ isBusy }) => isBusy).length;
  };
  await busyWritesOf(10);
  expect(await busyWritesOf(40)).toBe(0);
  // A simulated read takes no time, so this one stands for a scan that waits for LevelDB.
  const read = kvEngine.diskWork!.beginRead();
  expect(await busyWritesOf(10)).toBe(writes.length);
  kvEngine.diskWork!.endRead(read);
  await busyWritesOf(10);
  expect(await busyWritesOf(40)).toBe(0);
});
