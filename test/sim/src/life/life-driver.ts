import type { KeyRange } from '@flotilla/region';

/** The kinds of keys that an application has. */
export const spaces = ['plain', 'transaction', 'coordination'] as const;

/** One kind of keys. */
export type Space = (typeof spaces)[number];

/** The places for nodes. Each has two addresses, as if on two networks, and is used again after its node has gone. */
export const places = [0, 1, 2, 3, 4, 5, 6] as const;

/** A program that connects once, and keeps its connection for the whole life of a cluster. */
export interface LifeClient {
  /** Resolves with the write's timestamp or revision, where the client learns of one. */
  put(space: Space, key: string, value: string): Promise<bigint | undefined>;
  get(space: Space, key: string): Promise<string | undefined>;
}

/** The cluster as its operator sees it. */
export interface ClusterLook {
  /** The stores that have not been removed. `place` is `undefined` for a store that no running node has. */
  readonly stores: readonly { readonly id: number; readonly place: number | undefined }[];
  /** For each region, the stores whose replicas are in order; `undefined` stands for a replica that is not. */
  readonly regions: readonly (readonly (number | undefined)[])[];
  readonly members: readonly { readonly isAlive: boolean; readonly isVoter: boolean }[];
  readonly tolerates: number;
}

/** Which files of a node are on a disk that hangs or is slow. */
export type SickFiles = 'all' | 'store' | 'member';

/** A driver that can also slow disks down. */
export interface SickeningDriver {
  /** The place of the node whose member leads the scheduler. */
  schedulerPlace(): number | undefined;
  /** Lets each sync of some of a node's files take longer, until the returned function is called. */
  slowDisk(place: number, files: SickFiles, ms: number): () => void;
}

/** What an operator can do to a cluster, simulated or real. A call that the cluster may refuse resolves with the reason, or `undefined`. */
export interface LifeDriver {
  sleep(ms: number): Promise<void>;
  nowMs(): number;
  connect(): Promise<LifeClient>;
  /** Starts nodes at once, each with its directory and with the addresses of `join`. Resolves when they serve. */
  start(starting: readonly number[], join: readonly number[]): Promise<void>;
  stop(stopping: readonly number[], how: 'gently' | 'kill'): Promise<void>;
  /** Takes the directory of a stopped node away. */
  wipe(place: number): Promise<void>;
  /** Gives a stopped node the other address of its place. */
  move(place: number): void;
  look(): Promise<ClusterLook>;
  /** How many nodes the cluster says that it can lose now. */
  tolerates(): Promise<number>;
  /** Begins the removal of a store. */
  removeStore(storeId: number): Promise<string | undefined>;
  setMaxReplicas(count: number): Promise<string | undefined>;
  /** Makes a cluster in the first survivor's directory. Resolves with the ranges that were reported as not whole. */
  recover(survivors: readonly number[]): Promise<readonly KeyRange[]>;
  /** Starts a node that was given up. Rejects unless the node stops by itself. */
  startGivenUp(place: number, join: readonly number[]): Promise<void>;
  backUp(running: readonly number[]): Promise<void>;
  /** Starts empty nodes, and brings the latest backup into their cluster. */
  restore(starting: readonly number[]): Promise<void>;
}
