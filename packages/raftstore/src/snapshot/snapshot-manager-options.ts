import type { raft_serverpb } from '@flotilla/protocol';
import type { Logger, Runtime } from '@flotilla/runtime';
import type { RaftStoreConfig } from '../config.ts';
import type { DiskWatch } from '../disk/disk-watch.ts';
import type { StoreMetrics } from '../metrics.ts';
import type { Transport } from '../transport.ts';
import type { SnapshotDirectory } from './snapshot-directory.ts';

/** How sending ended: files that are damaged here do not become better by trying again. */
export type SnapshotSendOutcome = 'delivered' | 'failed' | 'damaged';

/** The dependencies of the snapshot manager. */
export interface SnapshotManagerOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly config: RaftStoreConfig;
  readonly metrics: StoreMetrics;
  readonly transport: Transport;
  readonly directory: SnapshotDirectory;
  readonly disk: DiskWatch;
  /** Called with the outcome of a snapshot that was sent. */
  readonly onSent: (regionId: number, toPeerId: number, outcome: SnapshotSendOutcome) => void;
  /** Takes the message of a snapshot whose files are here. */
  readonly onReceived: (message: raft_serverpb.RaftMessage) => void;
}
