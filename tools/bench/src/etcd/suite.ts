import { parseEtcdOptions } from '../cluster/options.ts';
import { compareClusters } from '../cluster/suite.ts';

/**
 * Has etcd's own client, in Go, drive three etcd processes and three storage nodes with the same load.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runEtcdSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  await compareClusters(print, parseEtcdOptions(args));
}
