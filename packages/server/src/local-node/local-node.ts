import {
  type Damage,
  describeDamage,
  type Engine,
  type Integrity,
  MemoryEngine,
  schedulerMarksKey,
} from '@flotilla/engine';
import { physicalPartOf } from '@flotilla/protocol';
import {
  MemorySnapshotDirectory,
  openRaftStore,
  type RaftStore,
  type RaftStoreConfig,
  type RaftStoreError,
  type RegionMachineList,
  type Transport,
} from '@flotilla/raftstore';
import { lacksDescriptors, type Runtime } from '@flotilla/runtime';
import { LocalSchedulerClient } from '@flotilla/scheduler';
import { defaultGrownRegionBytes, type SchedulerClient } from '@flotilla/scheduler-client';
import { createLocalStore, type LocalStoreCalls } from '../store/local-store.ts';
import { damageAdvice, nameDamage } from './damaged-directory.ts';
import { openLocalDirectory } from './local-directory.ts';
import { noAddress, openLocalScheduler } from './local-scheduler.ts';
import { type Predecessors, SessionFile } from './session-file.ts';
import { ShortRuns } from './short-runs.ts';
import { UpkeepFile } from './upkeep-file.ts';

/** The options of a node inside this process. */
export interface LocalNodeOptions {
  readonly runtime: Runtime;
  /** Where it keeps its data, for one process at a time; in memory unless given. */
  readonly dataDirectory?: string | undefined;
  /** The directory is a temporary copy, so no warning advises its repair. */
  readonly isCopy?: boolean | undefined;
  readonly machines: RegionMachineList;
  readonly storeConfig?: Partial<RaftStoreConfig>;
  /** Promises that no other process is served through this node, so that whatever is begun on it dies with this process. */
  readonly servesOnlyThisProcess?: boolean | undefined;
  /** Promises that the caller opens the node again after it has stopped for lack of file descriptors, and hears of such a stop. */
  readonly onShortage?: ((error: RaftStoreError) => void) | undefined;
  /** Promises that the caller gives its periodic duties to `shortRuns`. */
  readonly catchesUp?: boolean | undefined;
  /** As that of a `DirectoryFormat`. */
  readonly mayMark?: (() => boolean) | undefined;
}

/** A store and its scheduler in this process, without a socket: a cluster of one. */
export interface LocalNode {
  readonly store: RaftStore;
  readonly kvEngine: Engine;
  readonly schedulerClient: SchedulerClient;
  readonly localStore: Required<LocalStoreCalls>;
  /** Set for a directory with `servesOnlyThisProcess`. */
  readonly predecessors?: Predecessors | undefined;
  /** Set for a directory with `catchesUp`. */
  readonly shortRuns?: ShortRuns | undefined;
  /** Makes the database the successor of those that a backup came from: its timestamps go on after `timestampMs`. */
  inherit?(timestampMs: number, formerClusterIds: readonly number[]): Promise<void>;
  close(): Promise<void>;
}

/** A measurement reads a whole region with the program's CPU time, and a store that is alone gains little from small regions. */
const measuring: Partial<RaftStoreConfig> = { measuresLazily: true, regionMaxBytes: 384 * 1024 * 1024 };

/**
 * Opens a cluster of one: the real store and the real scheduler over databases in a directory, or in memory.
 *
 * @throws {EngineError} when the directory is in use or cannot be written to; {DamageError} when the node cannot start for damage;
 * {RaftStoreError} as the store does.
 */
export async function openLocalNode(options: LocalNodeOptions): Promise<LocalNode> {
  const closing: (() => Promise<void>)[] = [];
  const close = async (): Promise<void> => {
    // A part that fails to close must not leave the directory locked.
    await closing.pop()?.().finally(close);
  };
  try {
    return await openParts(options, closing, close);
  } catch (error) {
    await close();
    throw options.dataDirectory === undefined ? error : nameDamage(error, options.dataDirectory);
  }
}

async function openParts(
  {
    catchesUp,
    dataDirectory,
    isCopy,
    machines,
    mayMark,
    onShortage,
    runtime,
    servesOnlyThisProcess,
    storeConfig = {},
  }: LocalNodeOptions,
  closing: (() => Promise<void>)[],
  close: () => Promise<void>,
): Promise<LocalNode> {
  const onOpen = (part: { close(): Promise<void> }): void => void closing.push(() => part.close());
  const { path, schedulerEngine, ...storage } =
    dataDirectory === undefined
      ? memoryStorage(runtime)
      : await openLocalDirectory(dataDirectory, runtime, onOpen, mayMark);
  const recordedMarks = storage.raftEngine.getSync(schedulerMarksKey);
  const core = await openLocalScheduler(schedulerEngine, runtime, onOpen, dataDirectory, recordedMarks);
  let predecessors: Predecessors | undefined;
  if (path !== undefined && servesOnlyThisProcess === true) {
    const { from, until } = core.timestamps.serveAlone();
    const sessions = await SessionFile.open(path);
    onOpen(sessions);
    predecessors = {
      sessions,
      isOfDeadProcess: (timestamp) => physicalPartOf(timestamp) >= from && physicalPartOf(timestamp) < until,
    };
  }
  const shortRuns =
    path !== undefined && catchesUp === true ? new ShortRuns(await UpkeepFile.open(path), runtime) : undefined;
  if (shortRuns !== undefined) onOpen(shortRuns);
  const schedulerClient = new LocalSchedulerClient(core, runtime.timers);
  closing.push(() => schedulerClient.close());
  const hasOwnSizes = (storeConfig.regionMaxBytes ?? storeConfig.regionSplitBytes) !== undefined;
  const store = await openRaftStore({
    runtime,
    ...storage,
    transport: alone,
    schedulerClient,
    storeAddress: noAddress,
    config: { ...measuring, grownRegionBytes: hasOwnSizes ? 0 : defaultGrownRegionBytes, ...storeConfig },
    taskWorkers: 'lazy',
    machines,
    schedulerMarks: path === undefined ? undefined : () => core.marks,
    otherFailure: () => schedulerEngine.findLoss?.() ?? (lacksDescriptors(core.failure) ? core.failure : undefined),
    onFatal(error) {
      if (error.code === 'tooManyOpenFiles' && onShortage !== undefined) onShortage(error);
      else warnOfStop(error, dataDirectory);
    },
  });
  closing.push(() => store.close());
  const { integrity } = storage.kvEngine;
  if (dataDirectory !== undefined && integrity !== undefined && isCopy !== true) warnOfDamage(integrity, dataDirectory);
  let isClosing: Promise<void> | undefined;
  return {
    store,
    kvEngine: storage.kvEngine,
    schedulerClient,
    localStore: createLocalStore(store),
    predecessors,
    shortRuns,
    inherit: (timestampMs, formerClusterIds) => core.inherit(timestampMs, { formerClusterIds, givenUpClusterIds: [] }),
    close() {
      isClosing ??= close();
      return isClosing;
    },
  };
}

/** A program need not have a logger, and its calls would fail without telling why. */
function warnOfStop({ message }: Error, directory = 'memory'): void {
  const text = `The database in ${directory} has stopped, and its calls fail until it is closed and opened again: ${message}`;
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_NODE_STOPPED' });
}

/** A program need not have a logger, and may never read the damaged keys. So the first damage is a warning of the process. */
function warnOfDamage(integrity: Integrity, directory: string): void {
  const warn = (damage: Damage): void => {
    stop();
    const text = `${describeDamage(damage)}. Reads of those keys fail, and all other keys are served. ${damageAdvice(directory)}`;
    process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_DAMAGED_DATA' });
  };
  const stop = integrity.onDamage(warn);
  const [known] = integrity.damage;
  if (known !== undefined) warn(known);
}

function memoryStorage({ clock }: Runtime) {
  return {
    path: undefined,
    kvEngine: new MemoryEngine(),
    raftEngine: new MemoryEngine(),
    schedulerEngine: new MemoryEngine() as Engine,
    snapshotDirectory: new MemorySnapshotDirectory(clock),
  };
}

/** The transport of a cluster that has no other stores. */
const alone: Transport = {
  send: () => 'unknownStore',
  sendSnapshot: () => Promise.reject(new Error('an embedded node has no other stores to send to')),
};
