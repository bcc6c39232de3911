import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';

const program = fileURLToPath(new URL('../bin/flotilla-node.js', import.meta.url));

test('a node with a heap of 96 MB refuses keys before it is full, and can delete them all at once', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'flotilla-heap-'));
  const ports = ['--listen', '--http', '--scheduler-listen'].flatMap((option) => [option, '127.0.0.1:0']);
  const child = spawn(process.execPath, ['--max-old-space-size=96', program, '--data-dir', dataDir, ...ports]);
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
    await rm(dataDir, { recursive: true, force: true });
  });
  let said = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (said += text));
  const address = (): string | undefined => /"grpc":"([^"]+)"/.exec(said)?.[1];
  const call = async (path: string, request: object) => {
    const response = await fetch(`http://${address()}/v3/${path}`, { method: 'POST', body: JSON.stringify(request) });
    return (await response.json()) as { readonly message?: string; readonly deleted?: string };
  };
  await until(
    async () => address() !== undefined && (await call('kv/range', { key: btoa('k') })).message === undefined,
  );
  let keys = 0;
  for (;;) {
    const success = Array.from({ length: 100 }, (_, index) => ({ request_put: { key: btoa(`k/${keys + index}`) } }));
    const { message } = await call('kv/txn', { success });
    if (message !== undefined) {
      expect(message).toBe('etcdserver: mvcc: database space exceeded');
      break;
    }
    keys += 100;
  }
  expect(keys).toBeGreaterThan(30_000);
  expect((await call('kv/deleterange', { key: btoa('k/'), range_end: btoa('k0') })).deleted).toBe(String(keys));
}, 300_000);
