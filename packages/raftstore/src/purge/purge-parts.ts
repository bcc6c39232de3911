import type { Engine } from '@flotilla/engine';
import type { Runtime } from '@flotilla/runtime';
import type { SnapshotDirectory } from '../snapshot/snapshot-directory.ts';
import type { StoreWiring } from '../store-wiring.ts';

/** The parts of a store that a purge works with. */
export interface PurgeParts {
  readonly wiring: StoreWiring;
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  readonly directory: SnapshotDirectory;
  readonly runtime: Runtime;
  /** Aborts when the store closes or fails. */
  readonly signal: AbortSignal;
}
