import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openEmbeddedCoordination } from '../../src/index.ts';

test('runs that end before their first tick compact the history', async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'flotilla-coordination-'));
  onTestFinished(() => rm(dataDirectory, { recursive: true }));
  onTestFinished(() => void vi.useRealTimers());
  const run = async (): Promise<unknown> => {
    vi.setSystemTime(Date.now() + 120_000);
    const machine = { retainedRevisions: 1, retainedMs: 60_000 };
    const backend = await openEmbeddedCoordination({ dataDirectory, machine });
    await backend.put({ key: Buffer.from('a'), value: Buffer.from('b') });
    const code = await backend.range({ key: Buffer.from('a'), revision: 2n }).catch((error) => error.code);
    await backend.close();
    return code;
  };
  for (let runs = 0; (await run()) !== 'compacted'; runs += 1) expect(runs).toBeLessThan(10);
});
