import { execFile } from 'node:child_process';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createRawClient, restoreMarkKey } from '@flotilla/client';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient, type Health } from '@flotilla/scheduler-client';
import { startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { expect, onTestFinished, test } from 'vitest';

const command = fileURLToPath(new URL('../../dist/bin/flotilla.js', import.meta.url));

test('status, the console and the metric give the same findings', { timeout: 120_000 }, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-health-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const config = { ...testStorageNodeConfig, dataDir: join(directory, 'node') };
  const node = await startStorageNode(config, runtime, { version: 'test' });
  onTestFinished(() => node.close());
  const { http, scheduler } = node.addresses;
  const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [scheduler], runtime });
  const records = createRawClient({ schedulerClient, runtime, config: { keyPrefix: '' } });
  onTestFinished(() => records.close().then(() => schedulerClient.close()));
  const page = (path: string) => fetch(`http://${http}${path}`);
  const run = async (...words: string[]) =>
    (await promisify(execFile)(process.execPath, [command, '--scheduler', scheduler, ...words])).stdout;
  // A single store and the machine's disk have findings of their own.
  const ofBackups = (kinds: readonly (string | undefined)[]) =>
    kinds.filter((kind) => /archive|restore/i.test(`${kind}`));
  const kindsIn = (json: string) => ofBackups((JSON.parse(json).health as Health).findings.map(({ kind }) => kind));
  const expectAllToFind = async (...kinds: string[]): Promise<void> => {
    const inConsole = async () => kindsIn(await (await page('/api/glance')).text());
    await expect.poll(inConsole, { timeout: 20_000 }).toEqual(kinds);
    expect(kindsIn(await run('status', '--json'))).toEqual(kinds);
    const series = (await (await page('/metrics')).text()).matchAll(/^flotilla_findings\{kind="(\w+)"/gm);
    expect(ofBackups([...series].map(([, kind]) => kind))).toEqual(kinds);
  };

  await expectAllToFind('noArchive');
  await records.put(restoreMarkKey, Buffer.from('any value'));
  await expectAllToFind('restoreUnfinished');
  // The restore may have to reach the node through a service that leaves out nodes which are not ready.
  await expect.poll(async () => (await page('/readyz')).status, { timeout: 20_000 }).toBe(200);
  await records.delete(restoreMarkKey);

  const archive = join(directory, 'archive');
  await run('archive', 'start', archive);
  await expect
    .poll(async () => await (await page('/api/glance')).text(), { timeout: 20_000 })
    .toMatch(/"fullBackupAtMs":\d.*"restorable":\[\{"fromMs":\d/);
  await expectAllToFind();
  await rename(archive, `${archive}-unmounted`);
  await run('put', 'key', 'value', '--in', 'orders');
  await expectAllToFind('archiveFailing');
  await rename(`${archive}-unmounted`, archive);
  await expectAllToFind();
});
