import { surveyQueues } from '@flotilla/transaction';
import type { Playground } from './api/playground.ts';
import type { Queues } from './api/queues.ts';
import type { Decisions } from './api/regions.ts';
import type { ClusterAccess } from './cluster/cluster-access.ts';
import { RegionWatch } from './cluster/region-watch.ts';
import { StoreWatch } from './cluster/store-watch.ts';
import { readCoordination } from './coordination/coordination-reader.ts';
import { readDecisions, readSettings } from './decision/decision-reader.ts';
import { GlanceReader } from './glance/glance-reader.ts';
import { TrafficSeries } from './glance/traffic-series.ts';
import { HeatMap, type HeatPicture, heatNews } from './heat/heat-map.ts';
import { HeatMemory } from './heat/heat-memory.ts';
import { trafficIntervalMs, trafficKeptMs } from './history/store-history.ts';
import { readRegionDetail } from './region/region-detail.ts';
import { type RegionMatrix, RegionMatrixMaker, regionNews } from './region/region-matrix.ts';
import type { Topic } from './topic.ts';

/** Finds a topic by its name: `glance`, `region:12`. */
export type FindTopic = (name: string) => Topic | undefined;

/** The dependencies of topics beside the cluster. */
export interface TopicOptions {
  readonly nowMs: () => number;
  /** Yields to the event loop. */
  readonly letOthers: () => Promise<void>;
  readonly playground: () => Playground;
}

/** Creates all topics of a cluster. */
export function createTopics(access: ClusterAccess, { nowMs, letOthers, playground }: TopicOptions): FindTopic {
  const regions = new RegionWatch(access, nowMs);
  const traffic = new TrafficSeries({ intervalMs: trafficIntervalMs, keptMs: trafficKeptMs });
  const stores = new StoreWatch(access, nowMs, (samples, before) => traffic.add(samples, before));
  const glance = new GlanceReader({ access, regions, stores, traffic });
  const topics = new Map<string, Topic>([
    ['glance', { intervalMs: () => stores.intervalMs, read: () => glance.glance() }],
    ['reach', { intervalMs: () => stores.intervalMs, read: () => glance.reach() }],
    ['traffic', { intervalMs: () => Math.max(5_000, stores.intervalMs), read: () => glance.traffic() }],
    ['regions', matrixTopic(regions, stores, letOthers)],
    ['heat', heatTopic(access, regions, nowMs)],
    ['coordination', { intervalMs: () => 2_000, read: async () => readCoordination(access.coordinator, nowMs()) }],
    [
      'queues',
      {
        intervalMs: () => 2_000,
        read: async (signal): Promise<Queues> => ({ queues: await surveyQueues(access.transactions, { signal }) }),
      },
    ],
    ['failedJobs', { intervalMs: () => 10_000, read: (signal) => readFailedJobs(access, signal) }],
    ['decisions', decisionTopic(access, nowMs)],
    ['playground', { intervalMs: () => 300, read: async () => playground() }],
    ['settings', { intervalMs: () => 10_000, read: async () => readSettings(await access.operators()) }],
  ]);
  return (name) => {
    const regionId = /^region:([1-9]\d{0,14})$/.exec(name)?.[1];
    if (regionId === undefined) return topics.get(name);
    return {
      intervalMs: () => 3_000,
      read: async () => readRegionDetail(await access.operators(), Number(regionId), await stores.silentIds()),
    };
  };
}

/** The queues that have failed jobs. The first page shows them, and says itself why a cluster cannot be read. */
async function readFailedJobs(access: ClusterAccess, signal: AbortSignal): Promise<Queues> {
  const queues = await surveyQueues(access.transactions, { signal }).catch(() => []);
  return { queues: queues.filter((queue) => 'failed' in queue && queue.failed > 0) };
}

function decisionTopic(access: ClusterAccess, nowMs: () => number): Topic {
  let latest: Decisions | undefined;
  return {
    intervalMs: () => 2_000,
    read: async () => {
      latest = await readDecisions(await access.operators(), nowMs, latest);
      return latest;
    },
  };
}

/** All regions at first, then what has changed of them. */
function matrixTopic(regions: RegionWatch, stores: StoreWatch, letOthers: () => Promise<void>): Topic {
  const maker = new RegionMatrixMaker(letOthers);
  let latest: { readonly atMs: number; readonly matrix: RegionMatrix } | undefined;
  return {
    intervalMs: () => 2_000,
    read: async () => {
      const [known, silentStores] = await Promise.all([regions.read('rows'), stores.silentIds()]);
      if (latest?.atMs !== known.atMs) latest = { atMs: known.atMs, matrix: await maker.make(known) };
      return { ...latest.matrix, silentStores };
    },
    tell: (matrix, before) => regionNews(matrix as RegionMatrix, before as RegionMatrix | undefined),
  };
}

/** Each read of the heat map asks every store, so the interval grows with their number. */
const heatIntervalPerStoreMs = 600;

/** The whole heat map at first, then its newest minutes. */
function heatTopic(access: ClusterAccess, regions: RegionWatch, nowMs: () => number): Topic {
  const memory = new HeatMemory(access);
  const map = new HeatMap(memory);
  let storeCount = 0;
  return {
    intervalMs: () => Math.max(10_000, storeCount * heatIntervalPerStoreMs),
    read: async (signal) => {
      const { regions: known, storeIds } = await regions.read('sums');
      storeCount = storeIds.length;
      await memory.refresh(storeIds, nowMs(), signal);
      return map.draw(known, nowMs());
    },
    tell: (picture, before) => heatNews(picture as HeatPicture, before as HeatPicture | undefined),
  };
}
