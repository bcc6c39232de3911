import type { metapb, schedulerpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { ReplicaCost } from './replica-cost.ts';

interface CountedReplica {
  readonly region: metapb.Region;
  readonly isLeader: boolean;
  readonly flow: { readonly cost: ReplicaCost };
}

/** A heartbeat lists so many replicas at most, and has samples of so many leaders. */
const mostListed = 128;
const mostSampled = 4;
/** The least cost of a listed replica, and of a sampled one, for each millisecond: 0.05 % and 0.5 % of a core. */
const leastListed = 0.5;
const leastSampled = 5;

/** Gathers the costs of a store's replicas for its heartbeats. */
export class LoadReporter {
  readonly #runtime: Pick<Runtime, 'clock' | 'cpuMicros'>;
  readonly #scale: number;
  #sinceMs: number;
  #cpuMicros: number | undefined;

  /** `scale` multiplies all costs. */
  constructor(runtime: Pick<Runtime, 'clock' | 'cpuMicros'>, scale: number) {
    this.#runtime = runtime;
    this.#scale = scale;
    this.#sinceMs = runtime.clock.monotonicMs();
    this.#cpuMicros = runtime.cpuMicros?.();
  }

  /** The load since the last call. */
  take(peers: Iterable<CountedReplica>): schedulerpb.StoreLoad {
    const nowMs = this.#runtime.clock.monotonicMs();
    const intervalMs = Math.max(1, Math.round(nowMs - this.#sinceMs));
    this.#sinceMs = nowMs;
    const steady: schedulerpb.ReplicaLoad[] = [];
    let total = 0;
    let unlistedCost = 0;
    for (const { flow, isLeader, region } of peers) {
      const cost = Math.round(flow.cost.cost * this.#scale);
      const { partings, samples } = flow.cost;
      const version = region.regionEpoch?.version ?? 0;
      const isSteady = flow.cost.restart(version, isLeader);
      total += cost;
      if (cost < leastListed * intervalMs) unlistedCost += cost;
      else if (isSteady)
        steady.push({ regionId: region.id, version, isLeader, cost, samples, partings: { samples: partings } });
    }
    steady.sort((left, right) => right.cost - left.cost);
    for (const { cost } of steady.splice(mostListed)) unlistedCost += cost;
    const sampled = steady
      .filter(({ cost, isLeader }) => isLeader && cost >= leastSampled * intervalMs)
      .slice(0, mostSampled);
    const replicas = steady.map((replica) =>
      sampled.includes(replica) ? replica : { ...replica, samples: [], partings: undefined },
    );
    return { intervalMs, cpuMicros: this.#takeCpuMicros(), cost: total, replicas, unlistedCost };
  }

  #takeCpuMicros(): number | undefined {
    const before = this.#cpuMicros;
    this.#cpuMicros = this.#runtime.cpuMicros?.();
    if (before === undefined || this.#cpuMicros === undefined) return undefined;
    return Math.max(0, Math.round(this.#cpuMicros - before));
  }
}
