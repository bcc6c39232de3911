// The fields of the calls that look at a cluster or change it. They name no users' data, so the permission is the whole call's.
import type { flotillapb, kvrpcpb, metapb, schedulerpb } from '@flotilla/protocol';
import { bound, boundedByHandler, compared, flag, list, message, type Rule, upTo, valid } from './field-rules.ts';
import { epoch, peer, context as regionContext } from './store-fields.ts';

/** A name, or the value of a setting or label. The scheduler checks its meaning. */
const text = upTo(4_096);
/** Lists that an administrator sends. */
const maxItems = 65_536;

const header = message<schedulerpb.RequestHeader, unknown>({ clusterId: compared });
const labels = list(maxItems, message<flotillapb.Label, unknown>({ key: text, value: text }));
const ids = list<number, unknown>(maxItems, compared);

const context: Rule<kvrpcpb.Context> = regionContext;

const ofRegion = { header, regionId: compared };
const ofStore = { header, storeId: compared };
const ofBackupSnapshot = { cutId: compared };

/** The rules of the fields of each request. */
export const clusterFields = {
  healthCheck: { service: text },
  headerOnly: { header },
  ofRegion,
  ofStore,
  ofOperator: { header, operatorId: compared },
  ofBackupSnapshot,
  /** The oracle gives out up to 2^18 timestamps at a time, and paces each user. */
  timestamps: { header, count: boundedByHandler },
  getAllStores: { header, excludeTombstoneStores: flag },
  getRegion: { header, regionKey: bound },
  scanRegions: { header, startKey: bound, endKey: bound, limit: boundedByHandler },

  putClusterConfig: {
    header,
    cluster: message<metapb.Cluster, unknown>({ id: compared, maxPeerCount: boundedByHandler }),
  },

  scatterRegion: {
    ...ofRegion,
    region: message<metapb.Region, unknown>({
      ...{ id: compared, startKey: bound, endKey: bound },
      ...{ regionEpoch: epoch, peers: list(maxItems, peer) },
    }),
    leader: peer,
  },

  orderOperator: {
    ...ofRegion,
    order: message<flotillapb.RegionOrder, unknown>({
      ...{ type: boundedByHandler, storeId: compared, fromStoreId: compared, peerId: compared },
      keys: list(maxItems, bound),
    }),
  },

  listRegions: {
    ...{ ...ofRegion, startKey: bound, limit: boundedByHandler },
    changedSince: message<flotillapb.RegionCursor, unknown>({ session: compared, position: compared, atMs: compared }),
  },

  changeStoreState: { ...ofStore, change: boundedByHandler },
  changeScheduler: { ...ofStore, change: boundedByHandler, type: text, startKey: bound, endKey: bound },
  changeSettings: { header, settings: labels, isDryRun: flag },
  changeStore: {
    ...{ ...ofStore, labels, namespace: text },
    ...{ leaderWeight: boundedByHandler, regionWeight: boundedByHandler },
  },
  updateSafePoint: { header, safePoint: boundedByHandler },
  inherit: {
    header,
    // Later timestamps would be refused by every store, and the cluster's time cannot be set back.
    timestampMs: valid(
      (ms: number) => ms < 2 ** 44,
      (ms) => `${ms} lies beyond the year 2500`,
    ),
    formerClusterIds: ids,
  },
  explain: { ...ofRegion, scheduler: text },
  removeMember: { header, memberId: compared },

  regionHash: { regionId: compared, compute: flag },
  storeHistory: { sinceMs: compared, maxHeatRegions: boundedByHandler, copyOf: compared },
  holdWrites: { holdMs: boundedByHandler },
  readCut: { ...ofBackupSnapshot, page: compared },
  takeCut: { ...ofBackupSnapshot, regionIds: ids },
  ofArchive: { context },
  startArchive: {
    context,
    url: text,
    keepMs: boundedByHandler,
    keyFile: text,
    allowsOutage: flag,
    intervalMs: boundedByHandler,
    takeOver: text,
    isUnattended: flag,
    answersKnocks: flag,
  },
};
