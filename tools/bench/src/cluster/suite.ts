import { mkdirSync } from 'node:fs';
import { cpus } from 'node:os';
import { versionOfEtcd } from './etcd-cluster.ts';
import { measureClusters } from './measure.ts';
import { type ClusterBenchOptions, parseClusterOptions } from './options.ts';
import { renderSummary, summarize } from './report.ts';
import { runInWorkshop } from './workshop-run.ts';

/**
 * Measures a cluster of three storage nodes, and three etcd processes beside it where there is etcd. Tells its progress on
 * standard error.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runClusterSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  await compareClusters(print, parseClusterOptions(args));
}

/** Measures the systems that `options` name, and prints the result with the version of the etcd that took part. */
export async function compareClusters(print: (line: string) => void, options: ClusterBenchOptions): Promise<void> {
  if (options.profileDirectory !== undefined) mkdirSync(options.profileDirectory, { recursive: true });
  await runInWorkshop(async (parts) => {
    const result = await measureClusters(options, parts);
    // Profiles are written by processes that end in order.
    if (options.profileDirectory !== undefined) {
      await Promise.all(parts.workshop.children.map((child) => child.stop()));
    }
    const summary = summarize(result);
    const isCompared = summary.rows.some(({ system }) => system === 'etcd');
    const etcdVersion = isCompared && parts.etcdCommand !== undefined ? versionOfEtcd(parts.etcdCommand) : undefined;
    if (options.isJson) {
      print(JSON.stringify({ options, cpus: cpus().map(({ model }) => model), etcdVersion, ...summary, ...result }));
      return;
    }
    if (etcdVersion !== undefined) print(`etcd ${etcdVersion} (${parts.etcdCommand})\n`);
    print(renderSummary(summary));
  });
}
