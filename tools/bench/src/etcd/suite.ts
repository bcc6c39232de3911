import { mkdirSync } from 'node:fs';
import { versionOfEtcd } from '../cluster/etcd-cluster.ts';
import { measureClusters } from '../cluster/measure.ts';
import { parseEtcdOptions } from '../cluster/options.ts';
import { renderSummary, summarize } from '../cluster/report.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';

/**
 * Has etcd's own client, in Go, drive three etcd processes and three storage nodes with the same load.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runEtcdSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = parseEtcdOptions(args);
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
    const heading = etcdVersion === undefined ? '' : `etcd ${etcdVersion} (${parts.etcdCommand})\n\n`;
    print(
      options.isJson
        ? JSON.stringify({ options, etcdVersion, ...summary, ...result })
        : `${heading}${renderSummary(summary)}`,
    );
  });
}
