import {
  createMachineClient,
  createRawClient,
  type MachineClient,
  type RawClient,
  resolveRawClientConfig,
} from '@flotilla/client';
import { type ClusterReach, createRoutes, createRouting, type Routes, type Routing } from '@flotilla/client/routing';
import { machineRange } from '@flotilla/coordination/machine';
import type { OperatorClient, SchedulerClient } from '@flotilla/scheduler-client';
import { TimestampSource } from '@flotilla/txn-client';

/** Connects to the scheduler's administration, for the settings that a full backup keeps. */
export type ConnectOperators = (signal: AbortSignal) => Promise<OperatorClient>;

/** The clients with which the writer of an archive reads its database. They share their connections. */
export class ArchivedDatabase {
  readonly schedulerClient: SchedulerClient;
  readonly routing: Routing;
  /** Sees the cluster's keys as they are. */
  readonly records: RawClient;
  readonly machine: MachineClient;
  readonly timestamps: TimestampSource;
  /** Absent for a database without a node. */
  readonly connectOperators: ConnectOperators | undefined;
  readonly #routes: Routes;

  constructor(reach: ClusterReach, connectOperators: ConnectOperators | undefined) {
    const { runtime, schedulerClient } = reach;
    // The keys are those that the stores have taken, whatever their limit is.
    const config = resolveRawClientConfig({ keyPrefix: '', maxKeyBytes: 64 * 1024 });
    this.#routes = createRoutes({ ...reach, config });
    const shared = { runtime, schedulerClient, routes: this.#routes, config };
    this.schedulerClient = schedulerClient;
    this.routing = createRouting(shared);
    this.records = createRawClient(shared);
    this.machine = createMachineClient({ ...shared, key: machineRange.start });
    this.timestamps = new TimestampSource(schedulerClient, runtime.timers);
    this.connectOperators = connectOperators;
  }

  async close(): Promise<void> {
    this.routing.close();
    await this.machine.close();
    await this.records.close();
    this.#routes.close();
  }
}
