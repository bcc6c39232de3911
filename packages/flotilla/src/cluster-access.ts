import type { Routes } from '@flotilla/client/routing';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';

/** The way to a database's cluster as a whole. The scheduler's client has no endpoints where the database runs without a node. */
export interface ClusterAccess {
  readonly schedulerClient: SchedulerClient;
  readonly runtime: Runtime;
  /** What the database's clients share. */
  readonly routes?: Routes | undefined;
}

/** The runtime for a further client of the cluster. That client takes the ways to the nodes that the database has found. */
export function linkedRuntime({ runtime, schedulerClient }: ClusterAccess): Runtime {
  return { ...runtime, links: runtime.links ?? schedulerClient.links };
}
