import { parseTransactionOptions } from '../cluster/options.ts';
import { compareClusters } from '../cluster/suite.ts';

/**
 * Measures transactions of 1, 4 and 16 keys, with and without others in their way, beside etcd's `txn` driven by its own client. Unless
 * `--regions` is given, the keys lie first in four regions and then in one. `--json` prints one object, and so makes only the first run.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runTransactionsSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = parseTransactionOptions(args);
  if (options.isJson) return compareClusters(print, options);
  // Of an option that is given twice, the last counts.
  for (const regions of new Set([options.regions, parseTransactionOptions(['--regions', '1', ...args]).regions])) {
    print(`--regions ${regions}`);
    await compareClusters(print, { ...options, regions });
  }
}
