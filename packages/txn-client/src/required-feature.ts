import { type ClusterFeature, type ClusterVersionTracker, featureRefusal } from '@flotilla/scheduler-client';
import type { CallTime } from './call-time.ts';
import { TransactionError } from './transaction-error.ts';

/**
 * Resolves once the cluster version is known to allow a feature; `undefined` if that is known already. Until then each call asks the
 * scheduler, so that a client outlasts an upgrade.
 *
 * @throws {TransactionError} with code `unsupported`, and what holds the cluster back.
 */
export function requireFeature(
  clusterVersion: ClusterVersionTracker,
  feature: ClusterFeature,
  time: CallTime,
): Promise<void> | undefined {
  if (clusterVersion.allows(feature)) return undefined;
  return time.waitFor("the scheduler's list of stores", async () => {
    const stores = await clusterVersion.ask();
    if (!clusterVersion.allows(feature)) throw new TransactionError('unsupported', featureRefusal(feature, stores));
  });
}
