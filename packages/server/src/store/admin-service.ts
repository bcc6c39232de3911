import { errorpb, flotillapb, type metapb } from '@flotilla/protocol';
import type { RaftStore, RaftStoreHandle } from '@flotilla/raftstore';
import { type CallObserver, type GrpcService, serveUnary } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { TransactionStore } from '@flotilla/transaction/store';
import { admissionControllerOf } from '../admission/admission-controller.ts';
import type { ServerConfig } from '../config.ts';
import { storeLoad } from '../load/load-call.ts';
import type { MeasuredStore } from '../metrics/store-metrics.ts';
import { storeMetricsMessage } from '../metrics/store-metrics-message.ts';

/** The dependencies of the admin service. */
export interface AdminServiceOptions {
  readonly store: RaftStoreHandle & Pick<MeasuredStore, 'metrics'> & Pick<RaftStore, 'cpuShortage' | 'diskTrouble'>;
  /** The store's transactions, which tell of locks that keep others waiting. */
  readonly transactions?: TransactionStore | undefined;
  /** The store as it is known to the scheduler. */
  readonly describe: () => metapb.Store;
  /** Unix time in milliseconds at which the store was opened. */
  readonly startTimeMs: number;
  readonly version: string;
  /** Returns the store's history of the last hours; empty by default. */
  readonly history?: ((request: flotillapb.StoreHistoryRequest) => flotillapb.StoreHistoryResponse) | undefined;
  /** Returns what the node knows of damage to its data. */
  readonly damage?: (() => flotillapb.DamageReport) | undefined;
  /** Returns the status of the cluster's archive, if this node writes it. */
  readonly archive?: (() => flotillapb.ArchiveStatus | undefined) | undefined;
  /** Returns what else the store knows of the cluster's archive and of a restore, by the regions that it leads. */
  readonly backups?: (() => Pick<flotillapb.StoreStatusResponse, 'hasNoArchive' | 'isRestoring'>) | undefined;
  /** Whether the node has begun to stop. */
  readonly isStopping?: (() => boolean) | undefined;
  readonly config: ServerConfig;
  readonly runtime: Runtime;
  readonly observe?: CallObserver;
}

/** The service `flotillapb.Admin` of one store. */
export function createAdminService(options: AdminServiceOptions): GrpcService {
  const { runtime, config, observe } = options;
  const { storeStatus: status, regionHash: hash, storeHistory } = flotillapb.Admin;
  const history = options.history ?? (() => flotillapb.StoreHistoryResponse.create());
  const context = {
    clusterId: options.store.clusterId,
    logger: runtime.logger,
    maxRequestBytes: config.maxRequestBytes,
    nowMs: () => runtime.clock.monotonicMs(),
    observe: observe ?? (() => {}),
  };
  return {
    methods: [
      serveUnary(flotillapb.Admin.storeLoad, context, async (request) =>
        storeLoad(admissionControllerOf(options.store)?.ledger, request),
      ),
      serveUnary(status, context, async () => ({
        ...storeStatus(options),
        links: linksOf(runtime),
        lockWait: options.transactions?.lockDiagnostics.longestWait(),
        archive: options.archive?.(),
        ...options.backups?.(),
        isStopping: options.isStopping?.() ?? false,
      })),
      serveUnary(hash, context, (request) => regionHash(options.store, request)),
      serveUnary(storeHistory, context, async (request) => ({
        ...history(request),
        ...troublesOf(options.store, runtime, options.transactions),
      })),
    ],
  };
}

/** What ails a store now. It goes with the store's history to every console, the node's own included. */
export function troublesOf(
  store: Pick<RaftStore, 'cpuShortage' | 'diskTrouble'>,
  runtime: Runtime,
  transactions?: TransactionStore,
): Pick<flotillapb.StoreHistoryResponse, 'cpuShortage' | 'diskTrouble' | 'links' | 'lockWait' | 'overload'> {
  return {
    cpuShortage: store.cpuShortage?.(),
    diskTrouble: store.diskTrouble?.(),
    overload: admissionControllerOf(store)?.spell.report,
    links: linksOf(runtime),
    lockWait: transactions?.lockDiagnostics.longestWait(),
  };
}

function linksOf({ links }: Runtime): NonNullable<flotillapb.StoreHistoryResponse['links']> {
  return { down: (links?.down ?? []).map(({ address, via = '' }) => ({ address, via })) };
}

/** The hash that a store has of a region, after a new check when one is asked for. */
async function regionHash(
  store: RaftStoreHandle,
  { regionId, compute }: flotillapb.RegionHashRequest,
): Promise<flotillapb.RegionHashResponse> {
  if (compute) {
    const outcome = await store.checkConsistency(regionId);
    if (outcome.type === 'refused') return { regionError: outcome.error, hashes: [] };
  }
  const hash = store.regionHash(regionId);
  if (hash !== undefined) return { regionError: undefined, hashes: [hash] };
  const found = store.status().find(({ region }) => region?.id === regionId);
  if (found === undefined) return { regionError: regionNotFound(regionId), hashes: [] };
  return { regionError: undefined, hashes: [flotillapb.RegionHash.create({ regionId, peer: found.peer })] };
}

function regionNotFound(regionId: number): errorpb.Error {
  return errorpb.Error.create({
    message: `region ${regionId} is not on this store`,
    regionNotFound: errorpb.RegionNotFound.create({ regionId }),
  });
}

/** A store's state as the admin service and the status page tell it. */
export function storeStatus(
  options: Pick<AdminServiceOptions, 'store' | 'describe' | 'startTimeMs' | 'version' | 'damage'>,
): flotillapb.StoreStatusResponse {
  const { store, describe, startTimeMs, version } = options;
  const metrics = store.metrics === undefined ? undefined : storeMetricsMessage(store.metrics());
  const { clusterId } = store;
  const damage = options.damage?.();
  const regions = [...store.status()];
  const diskTrouble = store.diskTrouble?.();
  const overload = admissionControllerOf(store)?.spell.report;
  return flotillapb.StoreStatusResponse.create({
    clusterId,
    store: describe(),
    regions,
    startTimeMs,
    version,
    metrics,
    damage,
    diskTrouble,
    overload,
    cpuShortage: store.cpuShortage?.(),
  });
}
