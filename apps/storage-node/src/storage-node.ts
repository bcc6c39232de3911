import type { LocalStore, RawClient, RawClientConfig } from '@flotilla/client';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import type { CloseOptions, Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { Readiness } from '@flotilla/server';
import type { DataOf, TransactionClient, TransactionConfig, TransactionEncoding } from '@flotilla/transaction';
import type { NodeError } from './node-error.ts';

/** Where a node can be reached; each host:port with the real port. */
export interface NodeAddresses {
  readonly grpc: string;
  /** Empty for a node that was started without HTTP. */
  readonly http: string;
  /** The cluster's scheduler. */
  readonly scheduler: string;
  /** The URLs of `etcdListen` and of `etcdMetricsListen`, where those were given. */
  readonly etcd?: readonly string[];
  readonly etcdMetrics?: readonly string[];
}

/** How transactions of a client in the node's process behave. */
export interface NodeTransactionOptions {
  readonly config?: Partial<TransactionConfig> | undefined;
}

/** What a client in the node's process is made from. The parts outlast the node's restarts, and the node closes them. */
export interface NodeClientParts {
  readonly schedulerClient: SchedulerClient;
  /** The runtime with the node's certificates. */
  readonly runtime: Runtime;
  readonly localStore: LocalStore;
}

/** A storage node that runs. After damage it starts again by itself, on the same addresses. */
export interface StorageNode {
  readonly clusterId: number;
  /** Changes when the node renews a damaged store. */
  readonly storeId: number;
  readonly addresses: NodeAddresses;
  /** Whether the scheduler runs inside this node. */
  readonly hasScheduler: boolean;
  /** The node's store, for a program that runs the node inside itself. A restart closes it, and this property then has the next one. */
  readonly store: Required<RaftStoreHandle>;
  /** For clients other than the two below, such as a coordinator. */
  readonly clientParts: NodeClientParts;
  /**
   * A client of the whole cluster that calls this node's store directly, and others over the network. It outlasts the node's
   * restarts. The caller closes it before the node.
   */
  createClient(config?: Partial<RawClientConfig>): RawClient;
  /** Transactions over the whole cluster, as `createClient` reaches it; keys and values come back as text or as bytes. */
  createTransactionClient<Encoding extends TransactionEncoding = 'bytes'>(
    options?: NodeTransactionOptions & { readonly encoding?: Encoding | undefined },
  ): TransactionClient<DataOf<Encoding>>;
  /** Whether every region here knows a leader, and if not, why. */
  readiness(): Readiness;
  /** Resolves when the node cannot go on; it must be closed then. */
  readonly failed: Promise<NodeError>;
  /**
   * Hands leadership to other stores, answers what is pending, and lets go of ports and directories. May be called twice. Without
   * `timeoutMs` it waits for other processes for `shutdownTimeoutMs` and two more seconds at most.
   */
  close(options?: CloseOptions): Promise<void>;
}
