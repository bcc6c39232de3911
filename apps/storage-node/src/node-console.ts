import { join } from 'node:path';
import { type Console, type ConsoleCluster, copyHistories, createConsole, StoreHistory } from '@flotilla/console';
import type { schedulerpb } from '@flotilla/protocol';
import { hostOf, isLoopback, type Runtime } from '@flotilla/runtime';
import { findLostMajority, OperatorClient, type SchedulerClient, SchedulerError } from '@flotilla/scheduler-client';
import { admissionControllerOf, createLocalStore, defaultServerConfig, troublesOf } from '@flotilla/server';
import type { CleanupStack } from './cleanup-stack.ts';
import type { ClusterLook } from './cluster-look.ts';
import type { StorageNodeConfig } from './config.ts';
import type { DataDirectory } from './data-directory.ts';
import type { PlaygroundLink } from './playground-link.ts';
import { currentEndpoints, type SchedulerLink } from './scheduler-link.ts';
import type { WaitListener } from './start-wait.ts';
import type { ServingStore } from './store.ts';
import { trustedSitesOfNode } from './trusted-sites.ts';

/** The dependencies of a node's console. */
export interface NodeConsoleParts {
  readonly config: StorageNodeConfig;
  readonly runtime: Runtime;
  readonly cleanup: CleanupStack;
  readonly playground: PlaygroundLink | undefined;
  readonly onWait?: WaitListener | undefined;
}

/** The console of a node, which is there before the node has joined its cluster. */
export class NodeConsole {
  readonly pages: Console;
  readonly #parts: NodeConsoleParts;
  #cluster: ConsoleCluster | undefined;
  #waitsFor: (() => string) | undefined;

  constructor(parts: NodeConsoleParts) {
    this.#parts = parts;
    const { config, runtime, playground } = parts;
    const { hosts, origins } = trustedSitesOfNode(config);
    this.pages = createConsole({
      cluster: () => this.#cluster,
      waitsFor: () => this.#waitsFor?.(),
      hostNames: hosts,
      origins,
      isEditable:
        config.console === 'on' || (config.console === undefined && isLoopback(hostOf(config.http) || 'localhost')),
      playground,
      runtime,
    });
  }

  /** Lets the pages say for whom the start waits, and passes that on to the node's own listener. */
  readonly onWait: WaitListener = (waitsFor) => {
    const wait = new DisposableStack();
    wait.use(this.#parts.onWait?.(waitsFor));
    this.#waitsFor = waitsFor;
    wait.defer(() => {
      this.#waitsFor = undefined;
    });
    return wait;
  };

  /** Opens the traffic history that the node records for the console. */
  async openHistory({ path }: DataDirectory): Promise<StoreHistory> {
    const { runtime, cleanup } = this.#parts;
    const history = await StoreHistory.open({ directory: join(path, 'history'), runtime });
    cleanup.push('the history', () => history.close());
    return history;
  }

  /** Shows the cluster from now on. */
  join(
    { damage, store, transactions }: ServingStore,
    link: SchedulerLink,
    history: StoreHistory,
    look: ClusterLook,
  ): void {
    const { runtime, cleanup } = this.#parts;
    // It uses the store and the scheduler, and so ends before them.
    cleanup.push('the console', () => this.pages.close());
    const metrics = () => {
      const { reads = 0, writes = 0 } = admissionControllerOf(store)?.ledger.userTraffic ?? {};
      return { ...store.metrics(), reads, writes };
    };
    history.follow({ metrics }, damage, () => troublesOf(store, runtime, transactions));
    const stopCopying = copyHistories({ history, runtime, schedulerClient: link.client, storeId: store.storeId });
    cleanup.push("the copies of other stores' histories", stopCopying);
    this.#cluster = {
      clusterId: store.clusterId,
      storeId: store.storeId,
      schedulerClient: link.client,
      schedulerAddress: link.address,
      connectOperators: (signal) => {
        const config = { connectTimeoutMs: 1_000, requestTimeoutMs: 2_000, electionTimeoutMs: 3_000, maxAttempts: 2 };
        return OperatorClient.connect({ endpoints: currentEndpoints(link), runtime, signal, config });
      },
      findLostMajority: (signal) => findLostMajority(currentEndpoints(link), runtime, signal),
      verdict: (hasChanged) => look.verdict(hasChanged),
      localStore: createLocalStore(store, defaultServerConfig, transactions),
      history,
    };
  }
}

/** Hooks that intercept a store's calls to the scheduler. */
export interface Overhearing {
  /** Called with each region heartbeat. */
  readonly onReport: (report: schedulerpb.RegionHeartbeatRequest) => void;
  /** Whether no call gets through now. */
  readonly isCutOff: () => boolean;
}

/** Wraps a store's scheduler client, so that its heartbeats are observed and its calls fail while the node is cut off. */
export function overhear(client: SchedulerClient, { onReport, isCutOff }: Overhearing): SchedulerClient {
  return new Proxy(client, {
    get(target, name) {
      if (name === 'regionHeartbeat') {
        return (report: schedulerpb.RegionHeartbeatRequest): void => {
          onReport(report);
          if (!isCutOff()) target.regionHeartbeat(report);
        };
      }
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== 'function') return value;
      if (name === 'close' || !isCutOff()) return value.bind(target);
      return async () => {
        throw new SchedulerError('unavailable', 'the node is cut off');
      };
    },
  });
}
