import { type flotillapb, metapb } from '@flotilla/protocol';
import {
  type AskedStore,
  judgeHealth,
  labelsOfStore,
  nameOfNode,
  releaseOf,
  type StoreCondition,
  type Tolerance,
  versionBlockersText,
  versionStatusOf,
} from '@flotilla/scheduler-client';
import type { ArchiveGlance, Glance, StoreGlance, ToleranceGlance, Traffic, VersionGlance } from '../api/glance.ts';
import type { ClusterAccess, ConsoleCluster } from '../cluster/cluster-access.ts';
import type { RegionSnapshot, RegionWatch } from '../cluster/region-watch.ts';
import { type RememberedStore, StoreMemory } from '../cluster/store-memory.ts';
import { trafficIntervalMs, trafficKeptMs } from '../history/store-history.ts';
import { RegionSums } from './region-sums.ts';
import { perSecond, TrafficSeries, type UnknownTime } from './traffic-series.ts';

type Verdict = Awaited<ReturnType<NonNullable<ConsoleCluster['verdict']>>>;

const leastIntervalMs = 2_000;
const intervalPerStoreMs = 200;

/** Combines the reports of scheduler and stores for the page "At a glance". */
export class GlanceReader {
  readonly #access: ClusterAccess;
  readonly #regions: RegionWatch;
  readonly #memory: StoreMemory;
  readonly #nowMs: () => number;
  readonly #traffic = new TrafficSeries({ intervalMs: trafficIntervalMs, keptMs: trafficKeptMs });
  readonly #sums = new RegionSums();
  #stores: readonly flotillapb.StoreInfo[] = [];
  #lastRegions: RegionSnapshot | undefined;
  /** The states of the stores when the tolerance was last asked for. */
  #judgedStates = '';
  #asking: Promise<string | undefined> | undefined;

  constructor(access: ClusterAccess, regions: RegionWatch, nowMs: () => number) {
    this.#access = access;
    this.#regions = regions;
    this.#memory = new StoreMemory(access, (samples) => this.#traffic.add(samples));
    this.#nowMs = nowMs;
  }

  /** The interval between reads. Each read asks every store, so the interval grows with their number. */
  get intervalMs(): number {
    return Math.max(leastIntervalMs, this.#stores.length * intervalPerStoreMs);
  }

  /** The cluster as it is now. Parts that cannot be reached are findings, not errors. */
  async glance(): Promise<Glance> {
    const schedulerRefusal = await this.#askAll();
    const present = this.#presentStores;
    const atMs = this.#memory.askedAtMs;
    const regions = this.#lastRegions?.regions;
    const regionBytes = this.#sums.bytesByStore(regions ?? []);
    const stores = present.map((info) => this.#storeGlance(info, regionBytes));
    const lost = new Set(stores.filter(({ state }) => state === 'silent').map(({ id }) => id));
    const wantedReplicas = this.#lastRegions?.maxReplicas ?? 0;
    const { cluster, closing } = this.#access;
    const {
      backups,
      stores: asked,
      tolerance,
    } = (schedulerRefusal === undefined ? await this.#verdict(stores) : undefined) ?? {};
    // No finding names a key, since this page is also for those who may not read it.
    const health = judgeHealth({
      silentScheduler:
        schedulerRefusal === undefined
          ? undefined
          : { address: cluster.schedulerAddress, lostMajority: await cluster.findLostMajority?.(closing) },
      stores: present.flatMap((info) => this.#storeCondition(info)),
      tally: regions === undefined ? undefined : this.#sums.tally(regions, lost, wantedReplicas),
      tolerance,
      wantedReplicas,
      backups,
      nowMs: atMs,
    });
    return {
      clusterId: cluster.clusterId,
      atMs,
      health,
      stores: stores.map((store) => ({ ...store, release: releaseOfStore(store.id, present, asked) })),
      regionCount: regions?.length ?? 0,
      tolerance: tolerance && toleranceGlance(tolerance),
      archive: typeof backups?.archive === 'object' ? archiveGlance(backups.archive) : undefined,
      version: asked && versionGlance(asked),
    };
  }

  /** The traffic of the last hour. Sends no requests while `glance` keeps the samples fresh. */
  async traffic(): Promise<Traffic> {
    if (this.#nowMs() - this.#memory.askedAtMs > this.intervalMs + trafficIntervalMs) await this.#askAll();
    return this.#traffic.until(this.#memory.askedAtMs, this.#unknownTimes());
  }

  async #verdict(stores: readonly StoreGlance[]): Promise<Verdict | undefined> {
    const before = this.#judgedStates;
    const hasDiskTrouble = (id: number): boolean => this.#memory.stores.get(id)?.diskTrouble !== undefined;
    this.#judgedStates = stores
      .map(({ id, startedAtMs, state }) => `${id} ${state} ${startedAtMs} ${hasDiskTrouble(id)}`)
      .join();
    const hasChanged = before !== this.#judgedStates;
    const { cluster } = this.#access;
    const asking =
      cluster.verdict?.(hasChanged) ?? cluster.tolerance?.(hasChanged).then((tolerance) => ({ tolerance }));
    return asking?.catch(() => undefined);
  }

  #storeCondition(info: flotillapb.StoreInfo): StoreCondition[] {
    const { store } = info;
    if (store === undefined) return [];
    const {
      cpuShortage,
      damage,
      diskTrouble,
      downLinks = [],
      inconsistencies = 0,
      lockWait,
      overload,
      refusal,
    } = this.#memory.stores.get(store.id) ?? {};
    const answer = {
      cpuShortage,
      damage,
      diskTrouble,
      inconsistencies,
      links: { down: [...downLinks] },
      lockWait,
      overload,
    };
    return [{ store, info, answer: refusal === undefined ? answer : undefined }];
  }

  /** For each silent store, the time from its last known sample to its last heartbeat. It has served nothing since. */
  #unknownTimes(): UnknownTime[] {
    const { askedAtMs, stores } = this.#memory;
    return this.#presentStores.flatMap(({ liveness, silentMs, store }) => {
      const { latest, refusal, silentSinceMs = askedAtMs } = stores.get(store?.id ?? 0) ?? {};
      if (refusal === undefined) return [];
      const fromMs = latest?.atMs ?? Number.NEGATIVE_INFINITY;
      // A new leader of the scheduler has had no heartbeat of the store. A copy ends shortly before the loss.
      const guessMs = latest === undefined ? silentSinceMs : fromMs;
      // The sample that would have told of the last seconds was due up to one interval later.
      return [{ fromMs, toMs: (liveness === 'silent' ? guessMs : askedAtMs - silentMs) + trafficIntervalMs }];
    });
  }

  get #presentStores(): readonly flotillapb.StoreInfo[] {
    return this.#stores.filter(({ store }) => store?.state !== metapb.StoreState.Tombstone);
  }

  /** Asks scheduler and stores, once for all concurrent callers; resolves as `askScheduler` does. */
  #askAll(): Promise<string | undefined> {
    this.#asking ??= (async () => {
      const refusal = await this.#askScheduler();
      const idsOf = (infos: readonly flotillapb.StoreInfo[]) => infos.map(({ store }) => store?.id ?? 0);
      const removed = this.#stores.filter(({ store }) => store?.state === metapb.StoreState.Tombstone);
      await this.#memory.refresh(idsOf(this.#presentStores), idsOf(removed), this.#nowMs());
      return refusal;
    })().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  /** Resolves with the reason when the scheduler does not answer; its last answer is kept then. */
  async #askScheduler(): Promise<string | undefined> {
    try {
      const [stores, regions] = await Promise.all([this.#access.listStores(), this.#regions.read('sums')]);
      this.#stores = stores;
      this.#lastRegions = regions;
      return undefined;
    } catch (error) {
      return Error.isError(error) ? error.message : String(error);
    }
  }

  #storeGlance(info: flotillapb.StoreInfo, regionBytes: ReadonlyMap<number, number>): StoreGlance {
    const { store, stats, liveness, silentMs } = info;
    const id = store?.id ?? 0;
    const told = this.#memory.stores.get(id);
    const last = told?.latest;
    const isRecent =
      last !== undefined && told?.refusal === undefined && this.#nowMs() - last.atMs < 2.5 * trafficIntervalMs;
    return {
      id,
      address: store?.address ?? '',
      labels: labelsOfStore(store, info.labels).map(({ key, value }) => `${key}=${value}`),
      state: stateOf(info, told),
      silentMs: liveness === 'silent' ? null : silentMs,
      regions: info.regionCount,
      leaders: info.leaderCount,
      regionBytes: regionBytes.get(id) ?? 0,
      diskBytes: stats?.capacity ?? 0,
      diskFreeBytes: stats?.available ?? 0,
      writesPerSecond: isRecent ? perSecond(last.writes, last) : 0,
      readsPerSecond: isRecent ? perSecond(last.reads, last) : 0,
      startedAtMs: (stats?.startTime ?? 0) * 1_000,
      isHere: id === this.#access.cluster.storeId,
    };
  }
}

function toleranceGlance({ hosts, mustStay, reason, tolerates, zones }: Tolerance): ToleranceGlance {
  const nodes = mustStay.map((node) => ({ name: nameOfNode(node), storeId: node.storeId ?? null }));
  return { tolerates, reason, mustStay: nodes, hosts, zones };
}

/** What the node says itself, or else what the scheduler remembers of it. */
function releaseOfStore(
  id: number,
  known: readonly flotillapb.StoreInfo[],
  asked: readonly AskedStore[] = [],
): string | undefined {
  const own = asked.find(({ store }) => store.id === id)?.status?.version;
  const remembered = known.find(({ store }) => store?.id === id)?.store?.binaryVersion;
  return own || (remembered === undefined ? undefined : releaseOf(remembered));
}

function versionGlance(asked: readonly AskedStore[]): VersionGlance {
  const status = versionStatusOf(asked);
  return { version: status.version, release: status.release, heldBackBy: versionBlockersText(status) };
}

function archiveGlance(status: flotillapb.ArchiveStatus): ArchiveGlance {
  const { fullBackupMs, isBackingUp, isEncrypted, keepMs, lagMs, restorable = [], storeId, url } = status;
  const fullBackupAtMs = fullBackupMs === 0 ? null : fullBackupMs;
  return { url, lagMs, keepMs, isEncrypted, fullBackupAtMs, isBackingUp, storeId, restorable };
}

function stateOf({ store }: flotillapb.StoreInfo, told: RememberedStore | undefined): StoreGlance['state'] {
  if (store?.state === metapb.StoreState.Tombstone) return 'gone';
  if (told?.refusal !== undefined) return 'silent';
  return store?.state === metapb.StoreState.Offline ? 'leaving' : 'up';
}
