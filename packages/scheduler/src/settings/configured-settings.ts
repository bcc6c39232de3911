import type { SchedulerConfig } from '../config.ts';
import { defaultPlacementSettings, type PlacementSettings } from './placement-settings.ts';

/** The initial settings of a scheduler: the defaults, overridden by its configuration. */
export function configuredSettings(config: SchedulerConfig): PlacementSettings {
  return Object.freeze({
    ...defaultPlacementSettings,
    maxReplicas: config.maxPeerCount,
    maxStoreDownSec: config.storeDownAfterMs / 1000,
    peerOperatorTimeoutSec: config.peerOperatorTimeoutMs / 1000,
    leaderOperatorTimeoutSec: config.leaderOperatorTimeoutMs / 1000,
    maxAddsPerStore: config.maxAddsPerStore,
    replicaScheduleLimit: config.replicaScheduleLimit,
  });
}
