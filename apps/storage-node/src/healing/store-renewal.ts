import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { damageWithoutKeys } from '@flotilla/scheduler';
import type { DataDirectory } from '../data-directory.ts';
import { currentEndpoints, type SchedulerLink } from '../scheduler-link.ts';
import { askConsent } from './cluster-consent.ts';
import { type FoundDamage, manualRefusalOf, refusalOf } from './found-damage.ts';
import { setStoreAside } from './set-aside.ts';

/** A damaged store, which is closed and locked, and the way to its cluster. */
export interface StoreRenewalOptions {
  readonly directory: DataDirectory;
  readonly damage: FoundDamage;
  readonly link: SchedulerLink;
  /** Where others reach the node. */
  readonly address: string;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  /** Called with the reason whenever the cluster cannot do without the store yet. */
  readonly onWait: (reason: string) => void;
}

/** Keeps a node that a supervisor starts again and again on a failing disk from adding stores without end. */
const maxUnreplacedStores = 3;

/**
 * Gives up a damaged store once the cluster can do without it, and waits as long as that may still come true. Afterwards the directory
 * has no store, and the node joins as a new one: the old store's votes and acknowledged entries are forgotten, so its ids must never be
 * used again.
 *
 * @throws {NodeError} `damagedData` when the cluster cannot do without the store; rejects with the signal's reason when it aborts.
 */
export async function giveUpStore(options: StoreRenewalOptions): Promise<void> {
  const { address, damage, directory, link, runtime, signal } = options;
  const { renewal, storeId } = directory.marker;
  const formerStoreIds = renewal === undefined || renewal.step === 'finished' ? [] : renewal.formerStoreIds;
  if (storeId === undefined || formerStoreIds.length >= maxUnreplacedStores) {
    const obstacle =
      storeId === undefined ? 'the directory does not name its store yet' : 'its earlier renewals have not finished';
    throw manualRefusalOf(damage, obstacle, { dataDir: directory.path, storeId });
  }
  const request = { clusterId: link.client.clusterId, storeId, formerStoreIds, address, runtime, signal };
  await poll(runtime, { policy: retryPolicies.outage, signal }, async () => {
    const verdict = await askConsent({ ...request, endpoints: currentEndpoints(link) });
    if (verdict.type === 'yes') return true;
    if (verdict.type === 'never') throw refusalOf(damage, verdict.reason, directory.path);
    options.onWait(verdict.reason);
    return false;
  });
  await setStoreAside(directory, {
    count: (renewal?.count ?? 0) + 1,
    atMs: runtime.clock.wallMs(),
    reason: damageWithoutKeys(damage),
    formerStoreIds: [...formerStoreIds, storeId],
  });
  runtime.logger.warn('the damaged store was set aside, and the node joins its cluster as a new store', {
    formerStoreId: storeId,
    setAside: directory.setAsidePath,
  });
}
