import { join } from 'node:path';
import { StoreHistory } from '@flotilla/console';
import { flotillapb } from '@flotilla/protocol';
import type { StoreMetricsSnapshot } from '@flotilla/raftstore';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import {
  defaultServerConfig,
  formatListenAddress,
  type GrpcServer,
  type GrpcService,
  serveUnary,
  startGrpcServer,
  undecoded,
} from '@flotilla/server';
import { type ClusterSize, leaderOf, reportOf } from './busy-cluster.ts';

const minuteMs = 60_000;
const samplesPerMinute = 6;

/** Many stores as a console sees them: each has an address of its own, and the history that a store of a busy cluster has. */
export class StoreCrowd {
  readonly addresses: readonly string[];
  readonly #servers: readonly GrpcServer[];
  readonly #histories: readonly StoreHistory[];

  private constructor(servers: readonly GrpcServer[], histories: readonly StoreHistory[]) {
    this.#servers = servers;
    this.#histories = histories;
    this.addresses = servers.map(({ address }) => formatListenAddress(address));
  }

  /** @param minutes The length of each store's history. */
  static async open(size: ClusterSize, directory: string, minutes: number): Promise<StoreCrowd> {
    const servers: GrpcServer[] = [];
    const histories: StoreHistory[] = [];
    for (let position = 0; position < size.stores; position += 1) {
      const history = await historyOf(position, size, join(directory, `store-${position}`), minutes);
      histories.push(history);
      const runtime = createSystemRuntime({ logger: silentLogger });
      const services = [adminService(history, runtime)];
      servers.push(await startGrpcServer({ services, listen: '127.0.0.1:0', config: defaultServerConfig, runtime }));
    }
    return new StoreCrowd(servers, histories);
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.close()));
    await Promise.all(this.#histories.map((history) => history.close()));
  }
}

/** A history that was filled as if the store had run for so long, and goes on from now. */
async function historyOf(
  position: number,
  size: ClusterSize,
  directory: string,
  minutes: number,
): Promise<StoreHistory> {
  let behindMs = minutes * minuteMs;
  let round = (): void => {};
  const system = createSystemRuntime({ logger: silentLogger });
  const runtime: Runtime = {
    ...system,
    clock: { monotonicMs: () => system.clock.monotonicMs(), wallMs: () => system.clock.wallMs() - behindMs },
    timers: {
      after: (delayMs, callback) => system.timers.after(delayMs, callback),
      defer: (callback) => system.timers.defer(callback),
      sleep: (delayMs, signal) => system.timers.sleep(delayMs, signal),
      every: (periodMs, callback) => {
        round = callback;
        return system.timers.every(periodMs, callback);
      },
    },
  };
  const history = await StoreHistory.open({ runtime, directory });
  const requests = { count: 0 };
  history.follow({ metrics: () => metricsOf(requests.count) });
  const led = Array.from({ length: size.regions }, (_, index) => index).filter((index) => {
    return leaderOf(index, size) === position;
  });
  const report = (minute: number): void => {
    for (const index of led) history.noteRegion(reportOf(index, minute, size));
  };
  for (let sample = 0; sample < minutes * samplesPerMinute; sample += 1) {
    if (sample % samplesPerMinute === 0) report(sample / samplesPerMinute);
    requests.count += 5_000 + 100 * (sample % 60);
    behindMs -= minuteMs / samplesPerMinute;
    round();
  }
  setInterval(() => {
    requests.count += 5_000;
    report(minutes);
  }, minuteMs / samplesPerMinute).unref();
  return history;
}

/** As many reads as writes, most of them within some milliseconds. */
function metricsOf(count: number): StoreMetricsSnapshot {
  const buckets = [0, 0.1 * count, 0.5 * count, 0.3 * count, 0.09 * count, 0.01 * count].map(Math.floor);
  const latency = { count, totalMs: 2 * count, p50Ms: 1, p99Ms: 8, maxMs: 20, buckets };
  return { proposeToApply: latency, readLatency: latency, inconsistencies: 0 } as unknown as StoreMetricsSnapshot;
}

function adminService(history: StoreHistory, { clock, logger }: Runtime): GrpcService {
  const { storeHistory } = flotillapb.Admin;
  const { maxRequestBytes } = defaultServerConfig;
  const context = { logger, maxRequestBytes, nowMs: () => clock.monotonicMs(), observe: () => {} };
  return {
    definition: { storeHistory: undecoded(storeHistory) },
    implementation: { storeHistory: serveUnary(storeHistory, context, async (request) => history.read(request)) },
  };
}
