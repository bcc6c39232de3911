import { readFileSync } from 'node:fs';
import { MemoryEngine } from '@flotilla/engine';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { MockScheduler } from '@flotilla/scheduler-client';
import { expect, it } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { MemorySnapshotDirectory, openRaftStore, type Transport } from '../src/index.ts';
import { watch } from './readme-watch-example.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

it('runs the example of watching a store', async () => {
  const lines: string[] = [];
  const log = (line: string): void => {
    lines.push(line);
  };
  const runtime = createSystemRuntime({ logger: silentLogger });
  const scheduler = new MockScheduler(runtime);
  const transport: Transport = { send: () => 'unknownStore', sendSnapshot: () => Promise.reject(new Error('alone')) };
  const store = await openRaftStore({
    runtime,
    kvEngine: new MemoryEngine(),
    raftEngine: new MemoryEngine(),
    transport,
    schedulerClient: scheduler.createClient(),
    storeAddress: '127.0.0.1:7410',
    snapshotDirectory: new MemorySnapshotDirectory(runtime.clock),
    taskWorkers: 'inline',
  });
  const regionId = scheduler.mustRegion(new Uint8Array(0)).id;
  await until(() => store.metrics().leaders !== 0);

  const tellFailures = watch(store, log);
  await store.splitRegion({ regionId, regionEpoch: undefined, splitKeys: [Buffer.from('m')] });
  await until(() => store.metrics().leaders >= 2);
  tellFailures();
  await store.close();
  expect(lines).toEqual(['serving', 'split into 2', 'leads another region', '0 failed', 'closing', 'closed']);
  const example = read('./readme-watch-example.ts')
    .replace("'../src/index.ts'", "'flotilla/raftstore'")
    .replaceAll('@flotilla/', 'flotilla/');
  expect(read('../README.md')).toContain(`\`\`\`ts\n${example}\`\`\``);
});
