import { metapb } from '@flotilla/protocol';
import { mostReplicas, SchedulerError } from '@flotilla/scheduler-client';
import { type Ancestry, decodeAncestry, joinAncestries, noAncestry } from './ancestry.ts';
import { decodeNumber, decodeStored, encodeJson, encodeNumber, layoutKeys } from './data-layout.ts';
import type { DurableWriter } from './durable-writer.ts';
import type { SerialRunner } from './serial-runner.ts';
import type { StateReader } from './state-storage.ts';
import type { TimestampOracle } from './timestamp-oracle.ts';

/** The dependencies of the cluster's records. */
export interface ClusterRecordsParts {
  readonly clusterId: number;
  readonly writer: DurableWriter;
  readonly changes: SerialRunner;
  readonly timestamps: Pick<TimestampOracle, 'raise'>;
  readonly onAdopted: (cluster: metapb.Cluster) => void;
}

/** What the scheduler stores about the cluster as a whole: its configuration, its safe point and its ancestry. */
export class ClusterRecords {
  readonly #parts: ClusterRecordsParts;
  #cluster: metapb.Cluster | undefined;
  #gcSafePoint = 0;
  #ancestry = noAncestry;

  constructor(parts: ClusterRecordsParts) {
    this.#parts = parts;
  }

  async load(engine: StateReader): Promise<void> {
    const [cluster, safePoint] = await Promise.all([
      engine.get(layoutKeys.cluster),
      engine.get(layoutKeys.gcSafePoint),
    ]);
    if (safePoint !== undefined) this.#gcSafePoint = decodeNumber(safePoint, 'the GC safe point');
    this.#ancestry = decodeAncestry(await engine.get(layoutKeys.ancestry));
    if (cluster !== undefined) this.adopt(decodeStored(metapb.Cluster, cluster, 'the cluster'));
  }

  get isBootstrapped(): boolean {
    return this.#cluster !== undefined;
  }

  /** @throws {SchedulerError} with code `invalidArgument` when the id is another cluster's or the peer count is not 1 to 15. */
  putClusterConfig(cluster: metapb.Cluster): Promise<void> {
    return this.#parts.changes.run(async () => {
      this.require();
      if (cluster.id !== this.#parts.clusterId) {
        throw new SchedulerError(
          'invalidArgument',
          `cluster.id is ${cluster.id}; this cluster is ${this.#parts.clusterId}`,
        );
      }
      if (cluster.maxPeerCount < 1 || cluster.maxPeerCount > mostReplicas) {
        throw new SchedulerError(
          'invalidArgument',
          `cluster.max_peer_count is ${cluster.maxPeerCount}; it must be 1 to ${mostReplicas}`,
        );
      }
      await this.save(cluster);
    });
  }

  /** Versions before this may be collected; 0 until it was first set. */
  getGcSafePoint(): number {
    this.require();
    this.#parts.writer.requireLeadership();
    return this.#gcSafePoint;
  }

  /** Raises the safe point; a lower one changes nothing. Returns the one that holds. */
  updateGcSafePoint(safePoint: number): Promise<number> {
    return this.#parts.changes.run(async () => {
      this.require();
      if (safePoint > this.#gcSafePoint) {
        await this.#parts.writer.write((batch) => batch.put(layoutKeys.gcSafePoint, encodeNumber(safePoint)));
        this.#gcSafePoint = safePoint;
        return safePoint;
      }
      return this.getGcSafePoint();
    });
  }

  get ancestry(): Ancestry {
    return this.#ancestry;
  }

  /** Takes the place of former clusters, none of whose timestamps was later than `timestampMs`. */
  inherit(timestampMs: number, more: Ancestry): Promise<void> {
    return this.#parts.changes.run(async () => {
      await this.#parts.timestamps.raise(timestampMs);
      const ancestry = joinAncestries(this.#ancestry, more);
      await this.#parts.writer.write((batch) => batch.put(layoutKeys.ancestry, encodeJson(ancestry)));
      this.#ancestry = ancestry;
    });
  }

  async save(cluster: metapb.Cluster): Promise<void> {
    await this.#parts.writer.write((batch) => batch.put(layoutKeys.cluster, metapb.Cluster.encode(cluster)));
    this.adopt(cluster);
  }

  /** Takes in a record that has been written. */
  adopt(cluster: metapb.Cluster): void {
    this.#cluster = cluster;
    this.#parts.onAdopted(cluster);
  }

  /** @throws {SchedulerError} with code `notBootstrapped`. */
  require(): metapb.Cluster {
    if (this.#cluster === undefined) throw new SchedulerError('notBootstrapped', 'the cluster is not bootstrapped');
    return this.#cluster;
  }
}
