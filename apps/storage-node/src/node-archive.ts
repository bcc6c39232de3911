import { ArchiveSupervisor } from '@flotilla/archive/supervisor';
import type { RaftStore } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import { OperatorClient, type SchedulerClient } from '@flotilla/scheduler-client';
import { createLocalStore, defaultServerConfig } from '@flotilla/server';
import { registerArchiveMetrics } from '@flotilla/server/metrics';
import type { TransactionStore } from '@flotilla/transaction/store';
import type { Registry } from 'prom-client';
import type { CleanupStack } from './cleanup-stack.ts';

/** The parts of a node that its archive needs. */
export interface ArchiveParts {
  readonly runtime: Runtime;
  readonly cleanup: CleanupStack;
  readonly directory: { readonly path: string };
  readonly scheduler: SchedulerClient;
  readonly schedulerEndpoints: () => readonly string[];
  readonly registry: Registry;
  readonly onArchiveWarning?: ((text: string, kind: 'behind' | 'note') => void) | undefined;
}

/** Lets the node write the cluster's archive when it is its turn. The credentials are those of the node's own environment. */
export function keepArchive(parts: ArchiveParts, store: RaftStore, transactions: TransactionStore): ArchiveSupervisor {
  const { runtime, scheduler: schedulerClient } = parts;
  const supervisor = new ArchiveSupervisor({
    store,
    runtime,
    schedulerClient,
    dataDirectory: parts.directory.path,
    surroundings: () => ({
      reach: { runtime, schedulerClient, localStore: createLocalStore(store, defaultServerConfig, transactions) },
      environment: process.env,
      connectOperators: (signal) => OperatorClient.connect({ endpoints: parts.schedulerEndpoints(), runtime, signal }),
      warn(text, kind = 'behind') {
        runtime.logger.warn(text);
        parts.onArchiveWarning?.(text, kind);
      },
    }),
  });
  parts.cleanup.push('the archive', () => supervisor.close());
  registerArchiveMetrics(parts.registry, () => supervisor.status());
  return supervisor;
}
