import type { RaftStore } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { createLocalStore, defaultServerConfig, startGrpcServer } from '@flotilla/server';
import { createEtcdServer, type EtcdServerOptions } from '../src/index.ts';

/** Serves etcd's protocol over a store that has the coordination machine, on a port that the system chooses. */
export function serveEtcd(
  store: RaftStore,
  schedulerClient: SchedulerClient,
  runtime: Runtime,
  options: Partial<EtcdServerOptions> & { scratchDirectory: string },
) {
  const neighbour = createEtcdServer({
    store,
    localStore: createLocalStore(store),
    schedulerClient,
    runtime,
    metrics: async () => '',
    databaseBytes: async () => 4_096,
    ...options,
  });
  const listen = '127.0.0.1:0';
  return startGrpcServer({ services: [], listen, config: defaultServerConfig, runtime, neighbour });
}
