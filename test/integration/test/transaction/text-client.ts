import type { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';

/** A transaction client of the cluster whose keys and values come back as text. */
export function clientOf(cluster: TestCluster, ...args: Parameters<TestCluster['transactionClientOptions']>) {
  return createTransactionClient({ ...cluster.transactionClientOptions(...args), encoding: 'text' });
}
