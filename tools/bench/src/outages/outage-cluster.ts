import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { findFreePorts } from '@flotilla/test-harness';
import { type flotillapb, metapb, schedulerpb } from 'flotilla/protocol';
import { connectOperators } from '../cluster/flotilla-cluster.ts';
import { shippedCommand, startShippedNode } from '../cluster/shipped-node.ts';
import type { Workshop } from '../cluster/workshop.ts';
import type { WatchedNode } from './footprint.ts';

/** A scheduler that runs no operator for so long has come to rest. */
const restMs = 120_000;

/** A node by its address, with what the scheduler knows of its store. */
export interface Member {
  readonly address: string;
  readonly storeId: number;
  readonly bytes: number;
  readonly ledBytes: number;
}

/** The nodes of one release, and what an operator does to them. */
export class OutageCluster {
  /** The addresses of the three nodes that found the cluster. */
  readonly founders: readonly string[];
  readonly #name: string;
  readonly #workshop: Workshop;
  readonly #programs: string | undefined;
  readonly #running = new Map<string, WatchedNode>();
  #replacedDisks = 0;
  readonly #nodeNames = new Map<string, string>();

  private constructor(name: string, founders: readonly string[], workshop: Workshop, programs: string | undefined) {
    this.#name = name;
    this.founders = founders;
    this.#workshop = workshop;
    this.#programs = programs;
  }

  /** `programs` is the directory whose `flotilla` is started; see `programsWithReleaseOf`. */
  static async found(name: string, workshop: Workshop, programs?: string): Promise<OutageCluster> {
    const founders = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
    const cluster = new OutageCluster(name, founders, workshop, programs);
    await Promise.all(founders.map((address) => cluster.start(address)));
    // The nodes share one disk, so balancing by free space could not tell them apart.
    await cluster.command('scheduler', 'set', 'lowSpaceRatio=0.99', 'highSpaceRatio=0.98');
    return cluster;
  }

  get nodes(): readonly WatchedNode[] {
    return [...this.#running.values()];
  }

  /** Resolves when the node is ready. */
  async start(address: string): Promise<void> {
    const name = this.#nodeNames.get(address) ?? `${this.#name}-${address.split(':')[1]}-${this.#replacedDisks}`;
    this.#nodeNames.set(address, name);
    const directory = this.#workshop.directoryOf(name);
    const plan = { name, listen: address, join: `${this.founders}`, programs: this.#programs };
    await startShippedNode(this.#workshop, plan, (child) => this.#running.set(address, { child, directory }));
  }

  /** Stops a node with SIGTERM. */
  async stop(address: string): Promise<void> {
    await this.#running.get(address)?.child.stop();
    this.#running.delete(address);
  }

  /** Kills a node and removes its directory, so that its next start is that of a new store. */
  async loseDisk(address: string): Promise<void> {
    const { child, directory } = this.#running.get(address) as WatchedNode;
    this.#running.delete(address);
    child.kill();
    await child.ended;
    await rm(directory, { recursive: true });
    this.#nodeNames.delete(address);
    this.#replacedDisks += 1;
  }

  /** The stores in service, beginning with the one that leads the fewest bytes. */
  async members(): Promise<Member[]> {
    await using operators = await connectOperators([...this.#running.keys()]);
    const [stores, regions] = await Promise.all([operators.listStores(), operators.listRegions()]);
    const bytesOf = (isCounted: (info: flotillapb.RegionInfo) => boolean | undefined): number =>
      regions.reduce((sum, info) => sum + (isCounted(info) ? info.approximateSize : 0), 0);
    const hasData = ({ pendingPeers, region }: flotillapb.RegionInfo, storeId: number) =>
      region?.peers.some((peer) => peer.storeId === storeId && peer.role === metapb.PeerRole.Voter) &&
      !pendingPeers.some((peer) => peer.storeId === storeId);
    return stores
      .flatMap(({ store }) => (store?.state === metapb.StoreState.Up ? [store] : []))
      .map(({ address, id }) => ({
        address,
        storeId: id,
        bytes: bytesOf((info) => hasData(info, id)),
        ledBytes: bytesOf(({ leader }) => leader?.storeId === id),
      }))
      .sort((one, other) => one.ledBytes - other.ledBytes);
  }

  async countRegions(): Promise<number> {
    await using operators = await connectOperators([...this.#running.keys()]);
    return (await operators.listRegions()).length;
  }

  /** Resolves when the cluster can lose another node than the one at `address`, which therefore has caught up. */
  async untilCaughtUp(address: string): Promise<void> {
    for (const other of this.#running.keys()) {
      if (other !== address) await this.command('store', 'safe-to-stop', other, '--wait');
    }
  }

  /** Resolves when the node at `address` has a replica of half of the data. Under a load, the scheduler may come to rest with less. */
  async untilFilled(address: string): Promise<void> {
    let movedAtMs = performance.now();
    for (;;) {
      const members = await this.members();
      const all = members.reduce((sum, { ledBytes }) => sum + ledBytes, 0);
      const bytes = members.find((member) => member.address === address)?.bytes ?? 0;
      if (bytes === 0 || (await this.#hasRunningOperator())) movedAtMs = performance.now();
      if ((all > 0 && 2 * bytes >= all) || performance.now() - movedAtMs >= restMs) return;
      for (const { child } of this.nodes) child.check();
      await sleep(2_000);
    }
  }

  /** Runs the `flotilla` command of this checkout. */
  async command(...words: string[]): Promise<void> {
    const args = [shippedCommand('flotilla'), '--scheduler', `${[...this.#running.keys()]}`, ...words];
    const name = `flotilla ${words.join(' ')}`;
    const logPath = this.#workshop.logPath(`${this.#name}-commands`);
    await this.#workshop.start({ name, command: process.execPath, args, logPath, channel: 'none' }).untilSuccess();
  }

  async #hasRunningOperator(): Promise<boolean> {
    await using operators = await connectOperators([...this.#running.keys()]);
    return (await operators.listOperators()).some(({ status }) => status === schedulerpb.OperatorStatus.RUNNING);
  }
}
