import { flotillapb } from '@flotilla/protocol';
import { collectionPrefix, indexCatalogKey, indexRowsPrefix, isKeyInRegion } from '@flotilla/region';
import { connect, type Database, open } from 'flotilla';
import { createSystemRuntime, silentLogger } from 'flotilla/runtime';
import { isSchedulerError, OperatorClient } from 'flotilla/scheduler-client';
import { clusterKeyOf } from 'flotilla/transaction';
import type { Child } from '../cluster/child.ts';
import { shippedCommand } from '../cluster/shipped-node.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import type { DelayedLinks, DelayedPort } from './delayed-links.ts';

/**
 * Where the leaders are.
 *
 * - `best`: the node that leads the scheduler leads all regions, and all collections and queues lie in one region.
 * - `worst`: that node leads no region. The two collections, the queues and the rows of the index each have a region, and the other two
 *   nodes lead these in turn.
 */
export type Placement = 'best' | 'worst';

/** The first keys of the regions that the worst placement adds, in ascending order. */
const bounds = [collectionPrefix('queue:'), indexCatalogKey('users'), indexRowsPrefix('users')].map(clusterKeyOf);
const startMs = 120_000;
const { SplitRegion, TransferLeader } = flotillapb.OrderType;

/** Three nodes whose links are all delayed. The third runs in this process, as a program that holds a replica. */
export class DistantNodes implements AsyncDisposable {
  readonly addresses: readonly string[];
  /** A client a round trip away from every node. */
  readonly db: Database;
  readonly holder: Database;
  readonly #operators: OperatorClient;
  readonly #timers: ClusterBenchParts['timers'];

  private constructor(
    addresses: readonly string[],
    databases: Pick<DistantNodes, 'db' | 'holder'>,
    operators: OperatorClient,
    timers: ClusterBenchParts['timers'],
  ) {
    this.addresses = addresses;
    this.db = databases.db;
    this.holder = databases.holder;
    this.#operators = operators;
    this.#timers = timers;
  }

  static async start(parts: ClusterBenchParts, links: DelayedLinks): Promise<DistantNodes> {
    const ports = await links.plan(3);
    const addresses = ports.map(({ delayed }) => delayed);
    const children = ports.slice(0, 2).map((port, at) => startNode(parts, `node-${at + 1}`, port, addresses));
    const { delayed: advertise, direct: listen } = ports[2] as DelayedPort;
    const options = { listen, advertise, join: addresses, timeoutMs: startMs };
    const holder = await open(parts.workshop.directoryOf('node-3'), options).catch((error: unknown) => {
      for (const child of children) child.check();
      throw error;
    });
    try {
      await holder.ready({ replicas: 3, timeoutMs: startMs });
      const runtime = createSystemRuntime({ logger: silentLogger });
      const operators = await OperatorClient.connect({ endpoints: addresses, runtime });
      const settings = { leaderScheduleLimit: '0', mergeScheduleLimit: '0', hotRegionScheduleLimit: '0' };
      await operators.changeSettings(
        Object.entries(settings).map(([key, value]) => ({ key, value })),
        false,
      );
      return new DistantNodes(addresses, { db: await connect(addresses), holder }, operators, parts.timers);
    } catch (error) {
      await holder.close();
      throw error;
    }
  }

  /** Moves the leaders, and for the worst placement splits regions, which stay split. */
  async place(placement: Placement): Promise<void> {
    for (let waitedMs = 0; waitedMs < startMs; waitedMs += 500) {
      const orders = await this.#ordersFor(placement);
      if (orders.length === 0) return;
      for (const { order, regionId } of orders) {
        await this.#operators.order(regionId, order).catch((error: unknown) => {
          // An earlier order is still under way.
          if (!isSchedulerError(error, 'impossible')) throw error;
        });
      }
      await this.#timers.sleep(500);
    }
    throw new Error(`the leaders did not reach the ${placement} placement`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#operators.close();
    await this.db.close();
    await this.holder.close();
  }

  async #ordersFor(placement: Placement) {
    const operators = this.#operators;
    const { leader } = await operators.getMembers();
    const stores = (await operators.listStores()).flatMap(({ store }) => store ?? []);
    const central = stores.filter(({ address }) => leader?.clientUrls.some((url) => url.endsWith(address)));
    const wanted = placement === 'best' ? central : stores.filter((store) => !central.includes(store));
    return (await operators.listRegions()).flatMap(({ leader: peer, region }, at) => {
      if (region === undefined) return [];
      const regionId = region.id;
      const inner = bounds.filter((key) => isKeyInRegion(key, region) && Buffer.compare(key, region.startKey) !== 0);
      if (placement === 'worst' && inner.length > 0) return [{ regionId, order: orderOf(SplitRegion, 0, inner) }];
      const storeId = wanted[at % wanted.length]?.id ?? 0;
      return peer?.storeId === storeId ? [] : [{ regionId, order: orderOf(TransferLeader, storeId, []) }];
    });
  }
}

function orderOf(type: flotillapb.OrderType, storeId: number, keys: Uint8Array[]): flotillapb.RegionOrder {
  return flotillapb.RegionOrder.create({ type, storeId, keys });
}

function startNode({ workshop }: ClusterBenchParts, name: string, port: DelayedPort, all: readonly string[]): Child {
  const script = shippedCommand('flotilla-node');
  const flags = {
    'data-dir': workshop.directoryOf(name),
    listen: port.direct,
    advertise: port.delayed,
    join: all.join(),
    http: '127.0.0.1:0',
    'scheduler-listen': '127.0.0.1:0',
  };
  const args = [script, ...Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value])];
  return workshop.start({ name, command: process.execPath, args, logPath: workshop.logPath(name), channel: 'none' });
}
