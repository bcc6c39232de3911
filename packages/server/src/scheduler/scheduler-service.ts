import { metapb, physicalPartOf, schedulerpb, timestampIn } from '@flotilla/protocol';
import { type CallContext, type GrpcService, serveUnary } from '@flotilla/rpc/server';
import type { RegionView, SchedulerCore } from '@flotilla/scheduler';
import { describeOperator, SchedulerError } from '@flotilla/scheduler-client';
import { senderOf } from '../access/sender.ts';
import { required, type ServeSchedulerCall, schedulerCalls } from './scheduler-call.ts';
import { SchedulerStreams } from './scheduler-streams.ts';

/** Options of `createSchedulerService`. */
export interface SchedulerServiceOptions {
  readonly core: SchedulerCore;
  readonly context: CallContext;
  /** How this scheduler is called, and where clients reach it, as `http://host:port`. */
  readonly member: { readonly name: string; readonly clientUrls: readonly string[] };
  /** Hears of a store that reports here, but belongs to another cluster. */
  readonly onStranger?: ((clusterId: number) => void) | undefined;
}

/** The most regions in one answer to a scan; a client continues from the end key of the last region. */
export const maxScannedRegions = 4096;

/**
 * TinyKV's scheduler service over a `SchedulerCore`. An expected failure is told in the answer's header, as its clients
 * look for it there; a request that is wrong in itself ends with the status `INVALID_ARGUMENT`.
 */
export function createSchedulerService(options: SchedulerServiceOptions): GrpcService {
  const { core, context } = options;
  const streams = new SchedulerStreams(core, context);
  const unary = schedulerCalls(core, context, (path, clusterId) => {
    if (path === schedulerpb.Scheduler.storeHeartbeat.path) options.onStranger?.(clusterId);
  });
  return {
    methods: [
      serveUnary(schedulerpb.Scheduler.getMembers, context, async () => {
        const { name, clientUrls } = options.member;
        const member = schedulerpb.Member.create({ name, memberId: 1, clientUrls });
        const header = { clusterId: core.clusterId, error: undefined };
        return schedulerpb.GetMembersResponse.create({
          header,
          members: [member],
          leader: member,
          formerClusterIds: core.ancestry.formerClusterIds,
        });
      }),
      ...identityCalls(core, unary),
      ...regionCalls(core, unary),
      ...settingCalls(core, unary),
      streams.tso(),
      serveUnary(schedulerpb.Scheduler.allocTimestamps, context, (request) =>
        streams.answerTso(request, senderOf(request)),
      ),
      streams.regionHeartbeat(),
    ],
    drain: () => streams.drain(),
  };
}

/** The calls for bootstrap, ids and stores. */
function identityCalls(core: SchedulerCore, unary: ServeSchedulerCall) {
  const { Scheduler } = schedulerpb;
  return [
    unary(Scheduler.bootstrap, async ({ store, region }) => {
      const outcome = await core.bootstrap(required(store, 'store'), region);
      if (outcome === 'bootstrapped') return {};
      throw new SchedulerError('alreadyBootstrapped', 'the cluster is bootstrapped already');
    }),
    unary(Scheduler.isBootstrapped, async () => {
      return { bootstrapped: core.isBootstrapped };
    }),
    unary(Scheduler.allocID, async ({ storeAddress }) => ({ id: await core.allocateId(storeAddress) })),
    unary(Scheduler.roster, (request) => core.roster(request)),
    unary(Scheduler.getStore, async ({ storeId }) => {
      const view = core.getStore(storeId);
      return { store: view?.store, stats: view?.stats };
    }),
    unary(Scheduler.putStore, async ({ store }) => {
      await core.putStore(required(store, 'store'));
      return {};
    }),
    unary(Scheduler.getAllStores, async (request) => {
      const stores = core.getStoreRecords();
      return {
        stores: request.excludeTombstoneStores
          ? stores.filter((store) => store.state !== metapb.StoreState.Tombstone)
          : stores,
      };
    }),
    unary(Scheduler.storeHeartbeat, async ({ stats }) => {
      core.storeHeartbeat(required(stats, 'stats'));
      return {};
    }),
  ];
}

/** The calls for regions, splits and operators. */
function regionCalls(core: SchedulerCore, unary: ServeSchedulerCall) {
  const { Scheduler } = schedulerpb;
  return [
    unary(Scheduler.getRegion, async ({ regionKey }) => {
      return toAnswer(core.getRegion(regionKey));
    }),
    unary(Scheduler.getPrevRegion, async ({ regionKey }) => {
      return toAnswer(core.getPreviousRegion(regionKey));
    }),
    unary(Scheduler.getRegionByID, async ({ regionId }) => {
      return toAnswer(core.getRegionById(regionId));
    }),
    unary(Scheduler.scanRegions, async ({ startKey, endKey, limit }) => {
      const most = limit > 0 ? Math.min(limit, maxScannedRegions) : maxScannedRegions;
      const views = core.scanRegions(startKey, endKey, most);
      const noPeer = { id: 0, storeId: 0, role: 0 } as const;
      return { regions: views.map((view) => view.region), leaders: views.map((view) => view.leader ?? noPeer) };
    }),
    unary(Scheduler.askSplit, ({ region, splitCount }) => {
      return core.askSplit(required(region, 'region'), splitCount === 0 ? 1 : splitCount);
    }),
    unary(Scheduler.reportSplit, async ({ left, right, regions }) => {
      core.reportSplit(regions.length > 0 ? regions : [required(left, 'left'), required(right, 'right')]);
      return {};
    }),
    unary(Scheduler.scatterRegion, async ({ regionId }) => {
      await core.scatterRegion(regionId);
      return {};
    }),
    unary(Scheduler.getOperator, async ({ regionId }) => {
      const record = core.getOperator(regionId);
      if (record === undefined) throw new SchedulerError('regionNotFound', `region ${regionId} has had no operator`);
      const desc = Buffer.from(describeOperator(record.operator));
      return { regionId, desc, status: record.status, kind: Buffer.from(record.operator.kind) };
    }),
  ];
}

/** The calls for cluster-wide settings. */
function settingCalls(core: SchedulerCore, unary: ServeSchedulerCall) {
  const { Scheduler } = schedulerpb;
  return [
    unary(Scheduler.getClusterConfig, async () => {
      return { cluster: core.getClusterConfig() };
    }),
    unary(Scheduler.putClusterConfig, async ({ cluster }) => {
      await core.putClusterConfig(required(cluster, 'cluster'));
      return {};
    }),
    unary(Scheduler.getGCSafePoint, async () => {
      return { safePoint: core.getGcSafePoint(), leadHistory: core.timestamps.leadHistory };
    }),
    unary(Scheduler.updateGCSafePoint, async ({ safePoint }) => {
      // A safe point never goes back, and one in the future would fail every transaction.
      if (safePoint > physicalPartOf(timestampIn(await core.timestamps.allocate())))
        throw new SchedulerError('invalidArgument', `safe_point: ${safePoint} lies beyond the cluster's time`);
      return { newSafePoint: await core.updateGcSafePoint(safePoint) };
    }),
  ];
}

function toAnswer(view: RegionView | undefined): Partial<schedulerpb.GetRegionResponse> {
  if (view === undefined) return {};
  const { region, leader } = view;
  return { region, leader, slaves: region.peers.filter((peer) => peer.id !== leader?.id) };
}
