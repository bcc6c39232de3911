import { flotillapb, type schedulerpb } from '@flotilla/protocol';
import type { StoreMetricsSnapshot } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import { busiest, HeatCounter } from './heat-counter.ts';
import { HistoryCopies, type Samples } from './history-copies.ts';
import { HistoryFile } from './history-file.ts';
import { TrafficCounter, type TrafficStats } from './traffic-counter.ts';

/** The part of a store that its history reads. */
export interface RememberedStore {
  metrics(): TrafficStats & Pick<StoreMetricsSnapshot, 'inconsistencies'>;
}

/** The options of a {@link StoreHistory}. */
export interface StoreHistoryOptions {
  readonly runtime: Runtime;
  /** The directory in which the history survives restarts. */
  readonly directory: string;
}

type Troubles = Pick<
  flotillapb.StoreHistoryResponse,
  'cpuShortage' | 'diskTrouble' | 'links' | 'lockWait' | 'overload'
>;

/** The interval between traffic samples. */
export const trafficIntervalMs = 10_000;
const minuteMs = 60_000;
/** How long samples of the traffic are kept. */
export const trafficKeptMs = 60 * minuteMs;
/** How long the busiest regions of each minute are kept. */
export const heatKeptMs = 120 * minuteMs;
/** Regions that a store remembers of each minute. */
const maxHeatRegions = 200;

/**
 * Records a store's last hours: its traffic every ten seconds, and its busiest regions of each minute. Recording goes on without viewers,
 * so that a new viewer sees the past; a sample costs some microseconds.
 */
export class StoreHistory {
  readonly copies = new HistoryCopies();
  readonly #runtime: Runtime;
  readonly #file: HistoryFile;
  readonly #heatCounter = new HeatCounter(maxHeatRegions);
  #traffic: flotillapb.TrafficSample[] = [];
  #heat: flotillapb.HeatSample[] = [];
  #minuteAtMs: number;
  #store: RememberedStore | undefined;
  #damage: (() => flotillapb.DamageReport) | undefined;
  #troubles: (() => Troubles) | undefined;
  #stopSampling = (): void => {};

  private constructor({ runtime, directory }: StoreHistoryOptions) {
    this.#runtime = runtime;
    this.#file = new HistoryFile(directory, heatKeptMs, runtime.logger);
    this.#minuteAtMs = minuteOf(runtime.clock.wallMs());
  }

  /** Opens the history with what earlier runs have left. */
  static async open(options: StoreHistoryOptions): Promise<StoreHistory> {
    const history = new StoreHistory(options);
    for (const { traffic, heat } of await history.#file.read()) {
      history.#traffic.push(...traffic);
      history.#heat.push(...heat);
    }
    history.#forget();
    return history;
  }

  /** Begins to take samples of a store. `damage` tells what its node knows of damage to its data, and `troubles` what else ails the store. */
  follow(store: RememberedStore, damage?: () => flotillapb.DamageReport, troubles?: () => Troubles): void {
    const { clock, timers } = this.#runtime;
    const counter = new TrafficCounter(store.metrics(), clock.wallMs());
    this.#store = store;
    this.#damage = damage;
    this.#troubles = troubles;
    const timer = timers.every(trafficIntervalMs, () => this.#sample(counter.next(store.metrics(), clock.wallMs())));
    this.#stopSampling = () => timer.cancel();
  }

  /** Records a heartbeat that a leader on this store sends to the scheduler. */
  noteRegion(report: schedulerpb.RegionHeartbeatRequest): void {
    this.#heatCounter.add(report);
  }

  /** Answers a request for this store's samples, the unfinished minute included, or for those of a copy. */
  read({ copyOf, sinceMs, maxHeatRegions: most }: flotillapb.StoreHistoryRequest): flotillapb.StoreHistoryResponse {
    const present = most === 0 ? undefined : this.#heatCounter.look(this.#minuteAtMs);
    const own = { traffic: this.#traffic, heat: present === undefined ? this.#heat : [...this.#heat, present] };
    const samples = copyOf === 0 ? own : this.copies.of(copyOf);
    const heat = most === 0 ? [] : samples.heat.filter(({ atMs }) => atMs > sinceMs);
    return flotillapb.StoreHistoryResponse.create({
      copyOf,
      traffic: samples.traffic.filter(({ atMs }) => atMs > sinceMs),
      heat: heat.map(({ atMs, regions }) => ({ atMs, regions: busiest(regions, most) })),
      inconsistencies: this.#store?.metrics().inconsistencies ?? 0,
      damage: this.#damage?.(),
      ...this.#troubles?.(),
    });
  }

  /** Takes no more samples; resolves when those that were taken are written. */
  async close(): Promise<void> {
    this.#stopSampling();
    await this.#file.close();
  }

  #sample(traffic: flotillapb.TrafficSample): void {
    this.#traffic.push(traffic);
    this.#file.append(flotillapb.StoreHistoryResponse.create({ traffic: [traffic] }));
    const minuteAtMs = minuteOf(traffic.atMs);
    if (minuteAtMs !== this.#minuteAtMs) {
      const heat = this.#heatCounter.look(this.#minuteAtMs);
      this.#heatCounter.clear();
      this.#minuteAtMs = minuteAtMs;
      if (heat !== undefined) {
        this.#heat.push(heat);
        this.#file.append(flotillapb.StoreHistoryResponse.create({ heat: [heat] }));
      }
    }
    this.#forget();
  }

  #forget(): void {
    const nowMs = this.#runtime.clock.wallMs();
    const recent = ({ traffic, heat }: Samples) => ({
      traffic: traffic.filter(({ atMs }) => atMs > nowMs - trafficKeptMs),
      heat: heat.filter(({ atMs }) => atMs > nowMs - heatKeptMs),
    });
    ({ traffic: this.#traffic, heat: this.#heat } = recent({ traffic: this.#traffic, heat: this.#heat }));
    this.copies.narrow(recent);
  }
}

function minuteOf(atMs: number): number {
  return atMs - (atMs % minuteMs);
}
