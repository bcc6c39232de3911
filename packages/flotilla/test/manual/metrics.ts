import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { create } from '@flotilla/coordination';
import { defaultDiscoveryAppConfig, startDiscovery } from '@flotilla/discovery-app';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { startSchedulerServer } from '@flotilla/scheduler-app';
import { startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { Registry } from 'prom-client';
import { vi } from 'vitest';
import { testSchedulerAppConfig } from '../../../../apps/scheduler/test/test-config.ts';
import { open } from '../../src/index.ts';
import { code, plain, table } from './markdown.ts';

interface MetricDescription {
  readonly name: string;
  readonly type: string;
  readonly labels: readonly string[];
  readonly help: string;
}

/** Flotilla's own metrics, by the program that has them. */
export type ProgramMetrics = Record<
  'node' | 'client' | 'scheduler' | 'discovery' | 'coordinator',
  readonly MetricDescription[]
>;

const command = fileURLToPath(new URL('../../dist/bin/flotilla.js', import.meta.url));

/** Starts each program, and notes the metrics that it registers. A scrape would lack the labels of series that have no samples yet. */
export async function collectMetrics(): Promise<ProgramMetrics> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-manual-'));
  const runtime = createSystemRuntime({ logger: silentLogger });
  try {
    const certs = join(directory, 'certs');
    for (const words of [['init'], ['node', '--host', '127.0.0.1']]) {
      await promisify(execFile)(process.execPath, [command, '--certs', certs, 'cert', ...words]);
    }
    const node = { ...testStorageNodeConfig, certs, dataDir: join(directory, 'node') };
    const scheduler = { ...testSchedulerAppConfig, dataDir: join(directory, 'scheduler') };
    const discovery = { ...defaultDiscoveryAppConfig, listen: '127.0.0.1:0' };
    return {
      node: await metricsOf(() => startStorageNode(node, runtime, { version: 'manual' })),
      client: await metricsOf(async () => {
        const database = await open();
        await database.metrics();
        return database;
      }),
      scheduler: await metricsOf(() => startSchedulerServer(scheduler, runtime)),
      discovery: await metricsOf(async () => {
        const running = await startDiscovery(discovery, runtime, () => {});
        // This node makes its metrics when they are first asked for.
        await (await fetch(`http://${running.address}/metrics`)).text();
        return running;
      }),
      coordinator: await metricsOf(() => create({ enableMetrics: true, runtime })),
    };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function metricsOf(start: () => Promise<{ close(): Promise<void> }>): Promise<MetricDescription[]> {
  const registrations = vi.spyOn(Registry.prototype, 'registerMetric');
  try {
    const program = await start();
    const described = registrations.mock.calls.map(async ([metric]) => {
      const { name, type, help } = await metric.get();
      return { name, type: String(type), help, labels: (metric as { labelNames?: string[] }).labelNames ?? [] };
    });
    const metrics = await Promise.all(described).finally(() => program.close());
    return metrics.filter(({ name }) => name.startsWith('flotilla_')).sort((a, b) => (a.name < b.name ? -1 : 1));
  } finally {
    registrations.mockRestore();
  }
}

/** The generated parts of `metrics.md`. `rules` is the text of the file with the alert rules. */
export function metricParts({ node, client, scheduler, discovery, coordinator }: ProgramMetrics, rules: string) {
  const isOfScheduler = ({ name }: MetricDescription): boolean => name.startsWith('flotilla_scheduler_');
  const alerts = [...rules.matchAll(/- alert: (\w+).*?severity: (\w+).*?summary: (.*?)\n/gs)];
  return {
    alerts: table(
      ['alert', 'severity', 'meaning'],
      alerts.map(([, name, severity = '', summary = '']) => [code(name), severity, summary]),
    ),
    node: tableOf(node.filter((metric) => !isOfScheduler(metric))),
    client: tableOf(client.filter(({ name }) => name.startsWith('flotilla_client_'))),
    scheduler: tableOf(scheduler.filter(isOfScheduler)),
    discovery: tableOf(discovery),
    coordinator: tableOf(coordinator),
  };
}

function tableOf(metrics: readonly MetricDescription[]): string {
  const rows = metrics.map(({ name, type, labels, help }) => {
    return [code(labels.length === 0 ? name : `${name}{${labels.join(',')}}`), type, plain(help)];
  });
  return table(['metric', 'type', 'meaning'], rows);
}
