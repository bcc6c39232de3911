import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { splitAt } from '../raftstore/split-cluster.ts';

const bytes = (text: string) => Buffer.from(text);
const jobs = Array.from({ length: 60 }, (_, number) => `job/${100 + number}`);
const range = { start: bytes('job/'), end: bytes('job0') };

async function start() {
  const cluster = await TestCluster.start(3);
  const { raw } = cluster.createClient('operator', { keyPrefix: 'r', scanPagePairs: 4 });
  await cluster.run(raw.putMany(['job', ...jobs, 'job0'].map((key) => ({ key: bytes(key), value: bytes('value') }))));
  const left = async () => {
    const pairs: string[] = [];
    for await (const { key, value } of raw.scan({}, { keysOnly: true })) pairs.push(`${Buffer.concat([key, value])}`);
    return pairs;
  };
  return { cluster, raw, left: () => cluster.run(left()) };
}

test('a range is deleted over several regions, also when a leader is lost meanwhile', async () => {
  const { cluster, left, raw } = await start();
  const leader = await cluster.awaitLeader();
  await splitAt(cluster, 'rjob/130');
  for (const slip of [{ start: bytes('') }, { start: bytes('a'), end: undefined }])
    await expect(raw.deleteRange(slip)).rejects.toMatchObject({ code: 'invalidArgument' });
  const onProgress = (deleted: number) => {
    if (deleted === 8) cluster.crash(leader);
  };
  expect(await cluster.run(raw.deleteRange(range, { onProgress }), 600_000)).toBe(60);
  expect(await left()).toEqual(['job', 'job0']);
  expect(await cluster.run(raw.deleteRange({ all: true }))).toBe(2);
  await cluster.close();
});

test('an interrupted deletion has reported every key that it deleted', async () => {
  const { cluster, left, raw } = await start();
  const interrupt = new AbortController();
  let reported = 0;
  const onProgress = (deleted: number) => {
    reported = deleted;
    interrupt.abort();
  };
  const deleting = raw.deleteRange(range, { onProgress, signal: interrupt.signal });
  await expect(cluster.run(deleting)).rejects.toMatchObject({ code: 'cancelled' });
  expect(reported).toBeLessThan(60);
  expect(await left()).toHaveLength(62 - reported);
  await cluster.close();
});
