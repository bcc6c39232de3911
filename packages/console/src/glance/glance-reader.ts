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
import type {
  ArchiveGlance,
  Glance,
  Reach,
  StoreGlance,
  ToleranceGlance,
  Traffic,
  VersionGlance,
} from '../api/glance.ts';
import type { ClusterAccess, ConsoleCluster } from '../cluster/cluster-access.ts';
import type { RegionSnapshot, RegionWatch } from '../cluster/region-watch.ts';
import type { StoreSnapshot, StoreWatch, WatchedStore } from '../cluster/store-watch.ts';
import { trafficIntervalMs } from '../history/store-history.ts';
import { RegionSums } from './region-sums.ts';
import { perSecond, type TrafficSeries, type UnknownTime } from './traffic-series.ts';

type Verdict = Awaited<ReturnType<NonNullable<ConsoleCluster['verdict']>>>;

/** The sources of the page "At a glance". `traffic` gets the samples that `stores` fetches. */
export interface GlanceSources {
  readonly access: ClusterAccess;
  readonly regions: RegionWatch;
  readonly stores: StoreWatch;
  readonly traffic: TrafficSeries;
}

/** Combines the reports of scheduler and stores for the page "At a glance". */
export class GlanceReader {
  readonly #sources: GlanceSources;
  readonly #sums = new RegionSums();
  #lastRegions: RegionSnapshot | undefined;
  /** The states of the stores when the tolerance was last asked for. */
  #judgedStates = '';

  constructor(sources: GlanceSources) {
    this.#sources = sources;
  }

  /** The cluster as it is now. Parts that cannot be reached are findings, not errors. */
  async glance(): Promise<Glance> {
    const { cluster } = this.#sources.access;
    const [{ atMs, hasSchedulerAnswered, stores: watched, verdict }, snapshot] = await Promise.all([
      this.#storesWithVerdict(),
      this.#sources.regions.read('sums').catch(() => this.#lastRegions),
    ]);
    this.#lastRegions = snapshot;
    const { maxReplicas: wantedReplicas = 0, regions } = snapshot ?? {};
    const regionBytes = this.#sums.bytesByStore(regions ?? []);
    const lost = new Set(watched.filter(({ isSilent }) => isSilent).map(({ id }) => id));
    const { backups, stores: asked, tolerance } = verdict ?? {};
    // No finding names a key, since this page is also for those who may not read it.
    const health = judgeHealth({
      isSeenByNode: true,
      silentScheduler: hasSchedulerAnswered ? undefined : await this.#silentScheduler(),
      stores: watched.flatMap(storeCondition),
      tally: regions && this.#sums.tally(regions, lost, wantedReplicas),
      tolerance,
      wantedReplicas,
      backups,
      nowMs: atMs,
    });
    return {
      clusterId: cluster.clusterId,
      atMs,
      health,
      stores: watched.map((store) => ({
        ...storeGlance(store, atMs),
        release: releaseOfStore(store, asked),
        regionBytes: regionBytes.get(store.id) ?? 0,
        isHere: store.id === cluster.storeId,
      })),
      regionCount: regions?.length ?? 0,
      tolerance: tolerance && toleranceGlance(tolerance),
      archive: typeof backups?.archive === 'object' ? archiveGlance(backups.archive) : undefined,
      version: asked && versionGlance(asked),
    };
  }

  /** The one finding of `glance` that casts doubt on every page. */
  async reach(): Promise<Reach> {
    const { stores: watch } = this.#sources;
    const { atMs, hasSchedulerAnswered, stores } = await watch.read(watch.intervalMs);
    if (hasSchedulerAnswered) return {};
    const { findings } = judgeHealth({
      isSeenByNode: true,
      silentScheduler: await this.#silentScheduler(),
      stores: stores.flatMap(storeCondition),
      wantedReplicas: 0,
      nowMs: atMs,
    });
    const found = findings.find(({ kind }) => kind === 'schedulerSilent');
    return { doubt: found && { what: found.what, todo: found.todo } };
  }

  /** The traffic of the last hour. Sends no requests while `glance` keeps the samples fresh. */
  async traffic(): Promise<Traffic> {
    const { stores: watch, traffic } = this.#sources;
    const { atMs, stores } = await watch.read(watch.intervalMs + trafficIntervalMs);
    return traffic.until(
      atMs,
      stores.filter(({ isSilent }) => isSilent).map((store) => unknownTimeOf(store, atMs)),
    );
  }

  async #silentScheduler() {
    const { closing, cluster } = this.#sources.access;
    return { address: cluster.schedulerAddress, lostMajority: await cluster.findLostMajority?.(closing) };
  }

  /** A verdict asks the stores itself, a moment apart. One that finds other stores silent is not shown, so that the page has one state. */
  async #storesWithVerdict(): Promise<StoreSnapshot & { readonly verdict?: Verdict | undefined }> {
    const first = await this.#sources.stores.read();
    const verdict = first.hasSchedulerAnswered ? await this.#verdict(first.stores) : undefined;
    if (verdict === undefined || agree(first, verdict)) return { ...first, verdict };
    this.#judgedStates = '';
    const second = await this.#sources.stores.read();
    return agree(second, verdict) && second.hasSchedulerAnswered ? { ...second, verdict } : second;
  }

  async #verdict(stores: readonly WatchedStore[]): Promise<Verdict | undefined> {
    const before = this.#judgedStates;
    this.#judgedStates = stores
      .map((store) => [store.id, stateOf(store), store.info.stats?.startTime, store.told.diskTrouble !== undefined])
      .join();
    const hasChanged = before !== this.#judgedStates;
    const { cluster } = this.#sources.access;
    const asking =
      cluster.verdict?.(hasChanged) ?? cluster.tolerance?.(hasChanged).then((tolerance) => ({ tolerance }));
    return asking?.catch(() => undefined);
  }
}

function agree({ stores }: StoreSnapshot, verdict: Verdict): boolean {
  const silences = new Map(verdict.stores?.map(({ status, store }) => [store.id, status === undefined]));
  return stores.every(({ id, isSilent }) => (silences.get(id) ?? isSilent) === isSilent);
}

function storeCondition({ info, isSilent, told }: WatchedStore): StoreCondition[] {
  const { store } = info;
  if (store === undefined) return [];
  const { cpuShortage, damage, diskTrouble, downLinks = [], inconsistencies, lockWait, overload } = told;
  const links = { down: [...downLinks] };
  const answer = { cpuShortage, damage, diskTrouble, inconsistencies, links, lockWait, overload };
  return [{ store, info, answer: isSilent ? undefined : answer }];
}

/** The time from a silent store's last known sample to its last sign of life. It has served nothing since. */
function unknownTimeOf({ heardAtMs, told: { latest } }: WatchedStore, nowMs: number): UnknownTime {
  // A copy ends shortly before the loss. The sample that would have told of the last seconds was due up to one interval later.
  const toMs = (heardAtMs ?? latest?.atMs ?? nowMs) + trafficIntervalMs;
  return { fromMs: latest?.atMs ?? Number.NEGATIVE_INFINITY, toMs };
}

function storeGlance(watched: WatchedStore, nowMs: number): Omit<StoreGlance, 'isHere' | 'regionBytes'> {
  const { id, info, isSilent, told } = watched;
  const { store, stats } = info;
  const last = told.latest;
  const isRecent = last !== undefined && !isSilent && nowMs - last.atMs < 2.5 * trafficIntervalMs;
  return {
    id,
    address: store?.address ?? '',
    labels: labelsOfStore(store, info.labels).map(({ key, value }) => `${key}=${value}`),
    state: stateOf(watched),
    silentMs: silentMsOf(watched, nowMs),
    regions: info.regionCount,
    leaders: info.leaderCount,
    diskBytes: stats?.capacity ?? 0,
    diskFreeBytes: stats?.available ?? 0,
    writesPerSecond: isRecent ? perSecond(last.writes, last) : 0,
    readsPerSecond: isRecent ? perSecond(last.reads, last) : 0,
    startedAtMs: (stats?.startTime ?? 0) * 1_000,
  };
}

function silentMsOf({ heardAtMs, info, isSilent }: WatchedStore, nowMs: number): number | null {
  if (isSilent) return heardAtMs === undefined ? null : nowMs - heardAtMs;
  return info.liveness === 'silent' ? null : info.silentMs;
}

function toleranceGlance({ hosts, mustStay, reason, tolerates, zones }: Tolerance): ToleranceGlance {
  const nodes = mustStay.map((node) => ({ name: nameOfNode(node), storeId: node.storeId ?? null }));
  return { tolerates, reason, mustStay: nodes, hosts, zones };
}

/** What the node says itself, or else what the scheduler remembers of it. */
function releaseOfStore({ id, info }: WatchedStore, asked: readonly AskedStore[] = []): string | undefined {
  const own = asked.find(({ store }) => store.id === id)?.status?.version;
  const remembered = info.store?.binaryVersion;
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

function stateOf({ info, isSilent }: WatchedStore): StoreGlance['state'] {
  if (isSilent) return 'silent';
  return info.store?.state === metapb.StoreState.Offline ? 'leaving' : 'up';
}
