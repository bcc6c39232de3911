import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Glance } from '@flotilla/console';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../../packages/test-harness/test/until.ts';
import { testStorageNodeConfig } from '../../src/config.ts';
import { startStorageNode } from '../../src/start-storage-node.ts';

test('the console shows the overload of its own node, which it does not ask over the network', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'flotilla-troubles-'));
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir }, runtime, { version: 'test' });
  onTestFinished(() => node.close());
  await eventually(async () => {
    node.clientParts.localStore?.noteRefusedCalls?.(10);
    const { health } = (await (await fetch(`http://${node.addresses.http}/api/glance`)).json()) as Glance;
    expect(health.headline).toMatch(/^The cluster is overloaded: [\d,]+ calls refused/);
  });
});
