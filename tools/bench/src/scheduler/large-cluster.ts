import { Buffer } from 'node:buffer';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Engine, openClassicLevelEngine } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { SchedulerCore } from '@flotilla/scheduler';

/** How large a cluster is measured. */
export interface ClusterSize {
  readonly stores: number;
  readonly regions: number;
}

const bytesPerMiB = 2 ** 20;

/** The real scheduler over its database, with a cluster that is stated: every region has three replicas, evenly over the stores, and is as it should be. */
export class LargeCluster {
  readonly core: SchedulerCore;
  readonly #size: ClusterSize;
  readonly #engine: Engine;
  readonly #directory: string;

  private constructor(core: SchedulerCore, size: ClusterSize, engine: Engine, directory: string) {
    this.core = core;
    this.#size = size;
    this.#engine = engine;
    this.#directory = directory;
  }

  static async open(size: ClusterSize): Promise<LargeCluster> {
    const runtime = createSystemRuntime({ logger: silentLogger });
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-bench-'));
    const engine = await openClassicLevelEngine({ path: directory });
    const core = await SchedulerCore.open({ engine, runtime, looksAfterRegions: false });
    await core.bootstrap(storeOf(1), undefined);
    for (let id = 1; id <= size.stores; id += 1) {
      await core.putStore(storeOf(id));
      const room = { capacity: 1e6 * bytesPerMiB, available: 6e5 * bytesPerMiB };
      core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: id, ...room }));
    }
    return new LargeCluster(core, size, engine, directory);
  }

  async close(): Promise<void> {
    await this.core.close();
    await this.#engine.close();
    await rm(this.#directory, { recursive: true, force: true });
  }

  /** The encoded heartbeat of the region at `index`. */
  heartbeat(index: number): Uint8Array {
    const { stores, regions } = this.#size;
    const id = 1000 + index * 4;
    const peers = [0, 1, 2].map((step) => {
      return metapb.Peer.create({ id: id + 1 + step, storeId: ((index + step * 7) % stores) + 1 });
    });
    return schedulerpb.RegionHeartbeatRequest.encode(
      schedulerpb.RegionHeartbeatRequest.create({
        region: metapb.Region.create({
          id,
          startKey: index === 0 ? new Uint8Array(0) : keyOf(index),
          endKey: index === regions - 1 ? new Uint8Array(0) : keyOf(index + 1),
          regionEpoch: { version: 5, confVer: 5 },
          peers,
        }),
        leader: peers[0],
        approximateSize: 96 * bytesPerMiB,
        approximateKeys: 960_000,
        term: 6,
        flow: schedulerpb.RegionFlow.create({ bytesWritten: index % 3 === 0 ? 4096 : 0, intervalMs: 60_000 }),
      }),
    );
  }

  /** The leader of a region reports. */
  report(bytes: Uint8Array): void {
    const result = this.core.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.decode(bytes));
    if (result.type === 'refused') throw new Error(`a heartbeat was refused: ${result.message}`);
  }
}

/** The first key of a region: a user's key of usual length. */
export function keyOf(index: number): Uint8Array {
  return Buffer.from(`ruser:${String(index).padStart(12, '0')}`);
}

function storeOf(id: number): metapb.Store {
  return metapb.Store.create({ id, address: `10.0.0.${id}:7410` });
}
