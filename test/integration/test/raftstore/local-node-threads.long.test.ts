import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { openLocalNode } from '@flotilla/server/local-node';
import { errorOf, headerOf, putCommand } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';

const mebibyte = 2 ** 20;

test('a local node estimates sizes in line, and measures a large region on a thread', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'flotilla-local-threads-'));
  const node = await openLocalNode({
    runtime: createSystemRuntime({ logger: silentLogger }),
    dataDirectory: directory.path,
    machines: [],
    storeConfig: { regionMaxBytes: 9.5 * mebibyte, regionSplitBytes: 6 * mebibyte, splitCheckIntervalMs: 200 },
  });
  try {
    const { store } = node;
    const splitCheck = () => store.metrics().workers['split-check'];
    await until(() => store.metrics().leaders === 1 && splitCheck()?.done === 1);
    expect(splitCheck()?.threadId).toBeUndefined();
    const header = headerOf((await node.schedulerClient.getRegion(new Uint8Array(0)))!.region);
    for (let at = 0; at < 10; at += 1) {
      expect(errorOf(await store.execute(putCommand(header, `key ${at}`, 'x'.repeat(mebibyte))))).toBeUndefined();
    }
    await until(() => store.status().length === 2);
    expect(splitCheck()).toMatchObject({ threadId: expect.any(Number), failed: 0 });
    expect(store.metrics().workers['region']).toMatchObject({ runsOn: 'thread', threadId: undefined });
  } finally {
    await node.close();
  }
});
