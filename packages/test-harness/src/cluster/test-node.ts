import type { DiskWork, Engine, MemoryDisk, MemoryLogDisk } from '@flotilla/engine';
import type {
  CpuGauge,
  MemorySnapshotDirectory,
  RaftStore,
  RaftStoreConfig,
  RaftStoreError,
} from '@flotilla/raftstore';
import type { MemoryLogger, SimulatedRuntime } from '@flotilla/runtime';
import type { LocalStoreCalls } from '@flotilla/server/local-store';
import type { TransactionStore } from '@flotilla/transaction/store';
import type { CallLedger } from './call-ledger.ts';
import type { NodeRun } from './node-run.ts';
import type { SchedulerLink } from './scheduler-link.ts';
import type { TaskFate } from './task-life.ts';

/** One store of a test cluster: the disks that outlive a crash, and the current run. */
export interface TestNode {
  readonly name: string;
  /** The address that the store tells the scheduler at its next start; one made of the name unless set. */
  address?: string;
  /** The labels that the store has from its next start on, as in `zone=north,host=db1`. */
  labels?: string | undefined;
  readonly kvDisk: MemoryDisk;
  readonly raftDisk: MemoryLogDisk;
  snapshots: MemorySnapshotDirectory;
  readonly logger: MemoryLogger;
  runtime: SimulatedRuntime;
  kvEngine: Engine;
  raftEngine: Engine;
  store: RaftStore | undefined;
  /** How clients reach the store that runs. */
  calls: LocalStoreCalls | undefined;
  /** The store of transactions of the node's latest run. */
  transactions?: TransactionStore | undefined;
  ledger: CallLedger;
  /** The current run of the node's process, or the last one. */
  run: NodeRun;
  schedulerLink: SchedulerLink | undefined;
  /** Chooses the fault for each attempt at a worker's task; no faults unless set. */
  taskFate: ((worker: string) => TaskFate | undefined) | undefined;
  /** The operations of a further database in the node's process. */
  otherDiskWork?: () => DiskWork | undefined;
  /** Measures the CPU time of the node's process from its next start on. */
  cpuGauge?: CpuGauge;
  storeId: number;
  fatal: RaftStoreError | undefined;
  /** The free disk space that is reported to the store. */
  freeDiskBytes: number;
  /** This node's overrides of the cluster's configuration. */
  config: Partial<RaftStoreConfig>;
  /** How fast its monotonic clock runs; 1 is the world's speed. */
  clockRate: number;
  /** How long a request on one small key keeps the store's thread busy, and larger ones in proportion; no time unless set. */
  requestMs?: number;
}
