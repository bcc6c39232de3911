import { type ClusterFeature, type ClusterVersionTracker, UnsupportedFeatureError } from '@flotilla/scheduler-client';
import { TransactionError } from '../input/transaction-error.ts';
import type { CallTime } from '../time/call-time.ts';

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
  return time.askScheduler("the scheduler's list of stores", async () => {
    try {
      await clusterVersion.require(feature);
    } catch (error) {
      throw error instanceof UnsupportedFeatureError ? new TransactionError('unsupported', error.message) : error;
    }
  });
}

/** Whether the cluster version allows a feature, as `requireFeature` learns it. For a call that has a slower path without the feature. */
export async function hasFeature(...question: Parameters<typeof requireFeature>): Promise<boolean> {
  try {
    await requireFeature(...question);
    return true;
  } catch (error) {
    if (error instanceof TransactionError && error.code === 'unsupported') return false;
    throw error;
  }
}
