import { flotillapb, type metapb } from '@flotilla/protocol';
import type { CallContext, GrpcService } from '@flotilla/rpc/server';
import {
  barTo,
  type ClusterView,
  expectedScore,
  type LoadSummary,
  type PeerSelector,
  type RegionOrder,
  type RegionView,
  type SchedulerCore,
  type SchedulingControl,
  type StoreView,
  summarizeLoad,
} from '@flotilla/scheduler';
import { describeOperator, describeStep, type OperatorRecord, SchedulerError } from '@flotilla/scheduler-client';
import { listRegions } from './region-listing.ts';
import { required, schedulerCalls } from './scheduler-call.ts';

/** Options of `createOperatorService`. */
export interface OperatorServiceOptions {
  readonly core: SchedulerCore;
  readonly context: CallContext;
}

/**
 * The service `flotillapb.Operators` over a `SchedulerCore`: manual orders, and lists of operators, regions and stores. An order
 * that is currently impossible fails with the status `FAILED_PRECONDITION` and the reason.
 */
export function createOperatorService({ core, context }: OperatorServiceOptions): GrpcService {
  const unary = schedulerCalls(core, context);
  const { Operators } = flotillapb;
  const infoOf = (record: OperatorRecord | undefined) =>
    record === undefined ? undefined : operatorInfo(record, context.nowMs());
  return {
    methods: [
      unary(Operators.orderOperator, async ({ regionId, order }) => {
        return { operator: infoOf(await core.orderOperator(regionId, readOrder(required(order, 'order')))) };
      }),
      unary(Operators.findOperator, async ({ operatorId }) => {
        return { operator: infoOf(core.getOperatorById(operatorId)) };
      }),
      unary(Operators.cancelOperator, async ({ operatorId }) => {
        return { operator: infoOf(core.cancelOperator(operatorId)) };
      }),
      unary(Operators.listOperators, async () => {
        const nowMs = context.nowMs();
        return {
          operators: core.listOperators().map((record) => operatorInfo(record, nowMs)),
          ledForMs: Math.max(1, Math.round(nowMs - core.placement.coordinator.startedAtMs)),
        };
      }),
      unary(Operators.listRegions, async (request) => {
        const { regions, cursor, hasMore } = listRegions(core, request, context.nowMs());
        return {
          cursor,
          hasMore,
          regions: regions.map((view) => regionInfo(view, infoOf(core.getOperator(view.region.id)))),
        };
      }),
      unary(Operators.changeStoreState, async ({ change, storeId }) => {
        return { store: await changeStoreState(core, idOf(storeId, 'store_id'), change) };
      }),
      unary(Operators.listStores, async () => {
        const view = core.placement.view();
        const loads = summarizeLoad(view);
        return {
          stores: core.getAllStores().map((each) => storeInfo(each, view, core.control, loads.get(each.store.id))),
        };
      }),
    ],
  };
}

async function changeStoreState(
  core: SchedulerCore,
  storeId: number,
  change: flotillapb.StoreStateChange,
): Promise<metapb.Store | undefined> {
  const { RemoveStore, RestoreStore } = flotillapb.StoreStateChange;
  if (change === RestoreStore) return core.restoreStore(storeId);
  if (change !== RemoveStore) throw new SchedulerError('invalidArgument', `change: ${change} is no change of a store`);
  return core.retireStore(storeId);
}

function storeInfo(
  { store, stats, liveness, silentMs, startedMs }: StoreView,
  view: ClusterView,
  control: SchedulingControl,
  load: LoadSummary | undefined,
): flotillapb.StoreInfo {
  const info = { store, stats, liveness, silentMs: Math.round(silentMs ?? startedMs) };
  const placement = view.stores.get(store.id);
  if (placement === undefined) return flotillapb.StoreInfo.create(info);
  const { labels, ...attributes } = control.attributesOf(store.id);
  return flotillapb.StoreInfo.create({
    ...info,
    ...attributes,
    ...load,
    regionCount: placement.regionCount,
    leaderCount: placement.leaderCount,
    regionBytes: Math.round(placement.regionSizeMiB * 2 ** 20),
    leaderScore: expectedScore('leader', placement, view),
    regionScore: expectedScore('region', placement, view),
    labels: Object.entries(labels).map(([key, value]) => ({ key, value })),
    takesNoLeaders: barTo('takeLeader', placement, view)?.reason ?? '',
    takesNoReplicas: barTo('takePeer', placement, view)?.reason ?? '',
  });
}

function regionInfo(view: RegionView, operator: flotillapb.OperatorInfo | undefined): flotillapb.RegionInfo {
  return flotillapb.RegionInfo.create({ ...view, operator });
}

function operatorInfo(record: OperatorRecord, nowMs: number): flotillapb.OperatorInfo {
  const { operator, status, finishedSteps, createdAtMs, endedAtMs, reason } = record;
  return flotillapb.OperatorInfo.create({
    id: operator.id,
    regionId: operator.regionId,
    kind: operator.kind,
    source: operator.source ?? '',
    purpose: operator.purpose ?? '',
    description: describeOperator(operator),
    status,
    steps: operator.steps.map((step, position) => {
      return { description: describeStep(step), isFinished: position < finishedSteps };
    }),
    reason,
    ageMs: Math.max(0, Math.round((endedAtMs ?? nowMs) - createdAtMs)),
    beganAgoMs: Math.max(1, Math.round(nowMs - createdAtMs)),
  });
}

/** @throws {SchedulerError} with code `invalidArgument` when the order lacks what its type needs. */
function readOrder(order: flotillapb.RegionOrder): RegionOrder {
  const { AddPeer, RemovePeer, MovePeer, TransferLeader, SplitRegion } = flotillapb.OrderType;
  switch (order.type) {
    case AddPeer:
      return { type: 'addPeer', storeId: idOf(order.storeId, 'order.store_id') };
    case RemovePeer:
      return { type: 'removePeer', peer: selectorOf(order.peerId, order.fromStoreId, 'order.from_store_id') };
    case MovePeer: {
      const peer = selectorOf(order.peerId, order.fromStoreId, 'order.from_store_id');
      return { type: 'movePeer', peer, storeId: idOf(order.storeId, 'order.store_id') };
    }
    case TransferLeader:
      return { type: 'transferLeader', peer: selectorOf(order.peerId, order.storeId, 'order.store_id') };
    case SplitRegion:
      return { type: 'splitRegion', keys: order.keys };
    default:
      throw new SchedulerError('invalidArgument', `order.type: ${order.type} is no order`);
  }
}

function selectorOf(peerId: number, storeId: number, storeField: string): PeerSelector {
  return peerId > 0 ? { peerId } : { storeId: idOf(storeId, storeField) };
}

function idOf(id: number, field: string): number {
  if (id < 1) throw new SchedulerError('invalidArgument', `${field}: missing`);
  return id;
}
