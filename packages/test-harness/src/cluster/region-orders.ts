import type { flotillapb, metapb, raft_cmdpb } from '@flotilla/protocol';
import type { CommandResult } from '@flotilla/raftstore';
import { assert } from '@flotilla/runtime';
import type { MockScheduler } from '@flotilla/scheduler-client';
import { errorOf, headerOf, splitCommand } from './command.ts';
import type { TestNode } from './test-node.ts';

/** The cluster that a test gives orders to. */
export interface OrderedCluster<Node> {
  readonly scheduler: MockScheduler;
  /** The node that leads a region. */
  leader(regionId: number): Node | undefined;
  statusOf(node: Node, regionId: number): flotillapb.RegionStatus | undefined;
  execute(node: Node, request: raft_cmdpb.RaftCmdRequest): Promise<CommandResult>;
  /** Runs the world until `isDone`. */
  poll(what: string, isDone: () => boolean, limitMs?: number): Promise<void>;
  sleep(ms: number): Promise<void>;
}

/** Orders changes of regions through the scheduler, as an operator would. Each call runs the world until it is done. */
export class RegionOrders<Node extends { readonly name: string; readonly storeId: number } = TestNode> {
  readonly #cluster: OrderedCluster<Node>;

  constructor(cluster: OrderedCluster<Node>) {
    this.#cluster = cluster;
  }

  /** Adds a replica on `node`, and waits until it has caught up. */
  async addPeer(regionId: number, node: Node): Promise<metapb.Peer> {
    const { scheduler } = this.#cluster;
    const peer = { id: scheduler.allocId(), storeId: node.storeId, role: 0 } as const;
    scheduler.addPeer(regionId, peer);
    await this.settled(regionId);
    await this.#cluster.poll(
      `peer ${peer.id} knows its region`,
      () => this.#cluster.statusOf(node, regionId)?.region?.peers.length !== 0,
    );
    return peer;
  }

  /** Removes the replica on `node`. */
  async removePeer(regionId: number, node: Node): Promise<void> {
    this.#cluster.scheduler.removePeer(regionId, this.peerOn(regionId, node));
    await this.settled(regionId);
  }

  /** Hands leadership to the replica on `node`. */
  async transferLeader(regionId: number, node: Node): Promise<void> {
    this.#cluster.scheduler.transferLeader(regionId, this.peerOn(regionId, node));
    await this.settled(regionId);
  }

  /** Splits the region that holds `key` at it, and waits until the scheduler knows both halves. */
  async split(key: string | Uint8Array): Promise<void> {
    const { scheduler } = this.#cluster;
    const splitKey = Buffer.from(key);
    const isDone = (): boolean => Buffer.compare(scheduler.mustRegion(splitKey).startKey, splitKey) === 0;
    for (let attempt = 0; attempt < 100 && !isDone(); attempt += 1) {
      const region = scheduler.mustRegion(splitKey);
      const leader = this.#cluster.leader(region.id);
      if (leader !== undefined) {
        const { newRegionId, newPeerIds } = scheduler.askSplit(region, 1);
        const header = headerOf(this.#cluster.statusOf(leader, region.id)?.region ?? region);
        const result = await this.#cluster.execute(leader, splitCommand(header, splitKey, newRegionId, newPeerIds));
        const isRefused = errorOf(result) !== undefined;
        if (!isRefused) await this.#cluster.poll('the split is known', isDone);
      }
      await this.#cluster.sleep(100);
    }
    assert(isDone(), 'the region was never split', { key: splitKey.toString('latin1') });
  }

  /** Waits until every order of a region is done. */
  async settled(regionId: number, limitMs = 60_000): Promise<void> {
    const { scheduler } = this.#cluster;
    await this.#cluster.poll(`orders of region ${regionId}`, () => scheduler.isSettled(regionId), limitMs);
  }

  /** The peer of a region on a node, as the scheduler knows it. */
  peerOn(regionId: number, node: Node): metapb.Peer {
    const peer = this.#cluster.scheduler.mustRegionById(regionId).peers.find((one) => one.storeId === node.storeId);
    assert(peer !== undefined, 'the node has a peer of the region', { regionId, node: node.name });
    return peer;
  }
}
