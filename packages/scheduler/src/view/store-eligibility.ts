import { metapb } from '@flotilla/protocol';
import type { LabelMatch } from '../settings/placement-settings.ts';
import type { ClusterView, PlacementStats } from './cluster-view.ts';

/** Something that a store may do or not. */
export type Duty = 'giveLeader' | 'takeLeader' | 'givePeer' | 'takePeer';

/** Why a store may not do something. */
export interface Bar {
  readonly reason: string;
  /** Whether the condition is lasting, so that waiting for the store is pointless. */
  readonly isLasting: boolean;
}

const { Offline, Tombstone } = metapb.StoreState;

/** The inputs to a store's eligibility other than its own stats. */
export type EligibilityContext = Pick<ClusterView, 'settings' | 'operators' | 'isPaused' | 'isSlow'>;

/** The conditions that a store can be in, and the duties that each one bars. */
const conditions: readonly (readonly [
  reason: string,
  isLasting: boolean,
  bars: readonly Duty[],
  holds: (store: PlacementStats, view: EligibilityContext) => boolean,
])[] = [
  ['is gone', true, ['giveLeader', 'takeLeader', 'givePeer', 'takePeer'], ({ state }) => state === Tombstone],
  ['is leaving', true, ['takeLeader', 'takePeer'], ({ state }) => state === Offline],
  ['is down', true, ['giveLeader', 'takeLeader', 'givePeer', 'takePeer'], isDown],
  ['is a learner until it is promoted', true, ['takeLeader', 'takePeer'], ({ rosterRole }) => rosterRole === 'learner'],
  ['is disconnected', false, ['giveLeader', 'takeLeader', 'takePeer'], ({ isDisconnected }) => isDisconnected],
  ['is busy', false, ['takeLeader', 'givePeer', 'takePeer'], ({ isBusy }) => isBusy],
  ['is kept out of leader balance', false, ['giveLeader', 'takeLeader'], ({ id }, view) => view.isPaused(id)],
  ['is slower than the others', false, ['giveLeader', 'takeLeader'], ({ id }, view) => view.isSlow(id)],
  ['rejects leaders', false, ['takeLeader'], rejectsLeaders],
  ['has too many snapshots under way', false, ['givePeer', 'takePeer'], hasTooManySnapshots],
  ['has too many lagging replicas', false, ['takePeer'], hasTooManyPendingPeers],
  ['has as many replicas on their way as it may', false, ['takePeer'], hasTooManyArriving],
  [
    'has used up its store limit (setting storeLimitPerMin)',
    false,
    ['givePeer', 'takePeer'],
    ({ id }, view) => view.operators.isLimitSpent(id),
  ],
];

/** The condition that bars a store from a duty, if any. Lasting conditions take precedence over temporary ones. */
export function barTo(duty: Duty, store: PlacementStats, view: EligibilityContext): Bar | undefined {
  for (const [reason, isLasting, bars, holds] of conditions) {
    if (bars.includes(duty) && holds(store, view)) return { reason, isLasting };
  }
  return undefined;
}

/** Whether nothing bars the store from the duty. */
export function may(duty: Duty, store: PlacementStats, view: EligibilityContext): boolean {
  return barTo(duty, store, view) === undefined;
}

/** Whether a store has been silent for so long that its replicas are to be replaced. */
export function isDown({ silentSec }: PlacementStats, { settings }: Pick<ClusterView, 'settings'>): boolean {
  return silentSec >= settings.maxStoreDownSec;
}

/** Whether the store has a label of those that must not lead. */
export function rejectsLeaders(store: PlacementStats, { settings }: Pick<ClusterView, 'settings'>): boolean {
  return settings.rejectLeader.some((label) => hasLabel(store, label));
}

/** Whether the store has the label, in any letter case. */
export function hasLabel({ labels }: PlacementStats, { key, value }: LabelMatch): boolean {
  return labels.get(key.toLowerCase()) === value.toLowerCase();
}

function hasTooManySnapshots({ snapshots }: PlacementStats, { settings }: EligibilityContext): boolean {
  return settings.maxSnapshotCount > 0 && snapshots > settings.maxSnapshotCount;
}

function hasTooManyPendingPeers({ pendingPeers }: PlacementStats, { settings }: EligibilityContext): boolean {
  return settings.maxPendingPeerCount > 0 && pendingPeers > settings.maxPendingPeerCount;
}

function hasTooManyArriving({ id }: PlacementStats, { settings, operators }: EligibilityContext): boolean {
  return settings.maxAddsPerStore > 0 && operators.influenceOn(id).arriving >= settings.maxAddsPerStore;
}
