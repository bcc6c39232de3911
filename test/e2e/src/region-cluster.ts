import { ProcessCluster, type ProcessEnd, ProcessUnderTest } from '@flotilla/test-harness';
import { programs } from './programs.ts';

/** A region as `region list --json` shows it, as far as tests look at it. */
export interface ListedRegion {
  readonly id: number;
  readonly leader: { readonly storeId: number } | null;
  readonly peers: readonly { readonly storeId: number; readonly role: string }[];
}

/** A store as `store list --json` shows it, as far as tests look at it. */
export interface ListedStore {
  readonly id: number;
  readonly address: string;
  readonly liveness: string;
  readonly state: string;
  readonly regions: number | null;
}

/** A member as `scheduler members --json` shows it, as far as tests look at it. */
export interface ListedMember {
  readonly id: number;
  readonly address: string;
  readonly role: string;
  readonly isAlive: boolean;
}

/** The output of `region hash --all --json`. */
export interface HashReport {
  readonly summary: {
    readonly regions: number;
    readonly equal: number;
    readonly different: number;
    readonly unknown: number;
  };
  readonly regions: readonly {
    readonly regionId: number;
    readonly replicas: readonly { readonly storeId: number }[];
  }[];
}

/** Sizes at which regions are split. */
export interface RegionSizes {
  readonly regionMaxBytes: number;
  readonly regionSplitBytes: number;
}

/** A cluster whose regions are split early, with room for nodes that join later, and the command line against it. */
export class RegionCluster {
  readonly processes: ProcessCluster;
  /** Where the command line finds the scheduler: at any of the nodes that lead to it, since one that is removed ends. */
  readonly #scheduler: string;

  private constructor(processes: ProcessCluster, scheduler: 'process' | 'inside') {
    this.processes = processes;
    const nodes = processes.plans.map(({ listen }) => listen).join(',');
    this.#scheduler = scheduler === 'inside' ? nodes : processes.schedulerAddress;
  }

  /** Starts the scheduler, if it is a process of its own, and the first three of four nodes. */
  static async start(
    { regionMaxBytes, regionSplitBytes }: RegionSizes,
    scheduler: 'process' | 'inside' = 'process',
  ): Promise<RegionCluster> {
    const nodeOptions = Object.entries({
      'region-max-bytes': regionMaxBytes,
      'region-split-bytes': regionSplitBytes,
      'split-check-interval-ms': 300,
      'snapshot-gc-interval-ms': 300,
      'region-heartbeat-interval-ms': 1000,
      'store-heartbeat-interval-ms': 500,
    }).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const processes = await ProcessCluster.create({ programs, nodes: 4, nodeOptions, scheduler });
    const cluster = new RegionCluster(processes, scheduler);
    try {
      for (const member of scheduler === 'inside' ? ([0, 1, 2] as const) : (['scheduler', 0, 1, 2] as const)) {
        processes.spawn(member);
        await processes.awaitReady(member);
      }
      // All stores are on one disk: how full that is says nothing about them, and must not change what a test sees.
      await cluster.order('scheduler', 'set', 'highSpaceRatio=0.98', 'lowSpaceRatio=0.99');
      await processes.awaitReplicas();
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** Starts one command line of `flotilla`. */
  spawn(args: readonly string[]): ProcessUnderTest {
    return new ProcessUnderTest(`flotilla ${args[0]}`, [programs.flotilla, '--scheduler', this.#scheduler, ...args]);
  }

  /** Runs one command line of `flotilla` to its end. */
  run(...args: readonly string[]): Promise<ProcessEnd> {
    return this.spawn(args).ended;
  }

  /** Runs one command line of `flotilla` that has to succeed. */
  async order(...args: readonly string[]): Promise<void> {
    const { code, errors } = await this.run(...args);
    if (code !== 0) throw new Error(`flotilla ${args.join(' ')} exited with ${code}: ${errors}`);
  }

  /** Every region in key order. */
  async regions(...options: readonly string[]): Promise<readonly ListedRegion[]> {
    const { regions } = (await this.#json('region', 'list', ...options)) as {
      readonly regions: readonly ListedRegion[];
    };
    return regions;
  }

  /** The members that replicate the scheduler. */
  async members(): Promise<readonly ListedMember[]> {
    return ((await this.#json('scheduler', 'members')) as { readonly members: readonly ListedMember[] }).members;
  }

  /** A store as the scheduler knows it. */
  async findStore(storeId: number): Promise<ListedStore | undefined> {
    return (await this.#stores()).find(({ id }) => id === storeId);
  }

  /** The stores that the scheduler hears of. */
  async upStores(): Promise<number[]> {
    return (await this.#stores()).filter(({ liveness }) => liveness === 'up').map(({ id }) => id);
  }

  /** The store of a node, once the scheduler has heard of it. */
  async storeOf(node: number): Promise<number | undefined> {
    const { listen } = this.processes.planOf(node);
    const stores = await this.#stores();
    return stores.find(({ address, liveness }) => address === listen && liveness === 'up')?.id;
  }

  /** Whether the replicas of every region are equal. */
  async hashes(): Promise<HashReport> {
    return (await this.#json('region', 'hash', '--all', '--timeout-ms', '60000')) as HashReport;
  }

  close(): Promise<void> {
    return this.processes.close();
  }

  async #stores(): Promise<readonly ListedStore[]> {
    return ((await this.#json('store', 'list')) as { readonly stores: readonly ListedStore[] }).stores;
  }

  async #json(...args: readonly string[]): Promise<unknown> {
    const { code, output, errors } = await this.run(...args, '--json');
    if (code !== 0 && output.length === 0) throw new Error(`flotilla ${args.join(' ')} exited with ${code}: ${errors}`);
    return JSON.parse(output.toString());
  }
}
