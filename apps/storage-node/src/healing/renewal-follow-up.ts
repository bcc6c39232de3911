import { existsSync } from 'node:fs';
import { flotillapb, metapb } from '@flotilla/protocol';
import { type DiskRoom, NodeDiskSpace } from '@flotilla/raftstore';
import type { Runtime } from '@flotilla/runtime';
import { OperatorClient, SchedulerError } from '@flotilla/scheduler-client';
import { createWaitNotice } from '@flotilla/server';
import { repeatUntilClosed } from '../background-task.ts';
import type { CleanupStack } from '../cleanup-stack.ts';
import type { DataDirectory } from '../data-directory.ts';
import { type StoreRenewal, updateMarker } from '../marker.ts';
import { deleteSetAside, sizeOfSetAside } from './set-aside.ts';

/** The new store of a node, and the way to its scheduler. */
export interface FollowUpOptions {
  readonly storeId: number;
  readonly endpoints: () => readonly string[];
  readonly cleanup: CleanupStack;
}

const lookEveryMs = 1_000;
const keptMs = 24 * 3_600_000;

/** The rest of a store's renewal, which happens while the new store serves: the former store leaves, and its files are deleted. */
export class RenewalFollowUp {
  readonly #directory: DataDirectory;
  readonly #runtime: Runtime;
  readonly #disk: NodeDiskSpace;
  #renewal: StoreRenewal | undefined;
  #setAsideBytes: number | undefined;

  constructor(directory: DataDirectory, runtime: Runtime) {
    this.#directory = directory;
    this.#runtime = runtime;
    this.#disk = new NodeDiskSpace([directory.path]);
    this.#renewal = directory.marker.renewal;
  }

  /** The latest renewal of the directory's store, if there ever was one. */
  get renewal(): StoreRenewal | undefined {
    return this.#renewal;
  }

  /** Does what is left, in the background. The marker must name the new store already. */
  start(options: FollowUpOptions): void {
    if (this.#renewal?.step !== 'replacing' && !existsSync(this.#directory.setAsidePath)) return;
    const notice = createWaitNotice('the former store of this node cannot be removed yet', this.#runtime);
    const run = async (signal: AbortSignal): Promise<void> => {
      await this.#deleteIfDue();
      await this.#finish(options, signal).catch((error: unknown) => {
        if (signal.aborted || !(error instanceof SchedulerError)) throw error;
        notice(error.message);
      });
    };
    const task = { name: 'the renewal of the store', warning: 'the renewal of the store cannot go on', run };
    repeatUntilClosed({ ...task, pauseMs: lookEveryMs }, options.cleanup, this.#runtime);
  }

  async #finish({ endpoints, storeId }: FollowUpOptions, signal: AbortSignal): Promise<void> {
    const renewal = this.#renewal;
    if (renewal?.step !== 'replacing') return;
    const { formerStoreIds } = renewal;
    await using operators = await OperatorClient.connect({ endpoints: endpoints(), runtime: this.#runtime, signal });
    if (!(await replaceStores(operators, formerStoreIds, storeId, signal))) return;
    const finished = { ...renewal, step: 'finished' } as const;
    await updateMarker(this.#directory.path, { renewal: finished });
    this.#renewal = finished;
    this.#runtime.logger.info('the renewal is finished: all replicas of the former store were replaced', {
      formerStoreIds,
      storeId,
    });
  }

  async #deleteIfDue(): Promise<void> {
    const path = this.#directory.setAsidePath;
    if (!existsSync(path)) return;
    const { clock, logger } = this.#runtime;
    const isOld = this.#renewal?.step !== 'replacing' && clock.wallMs() - (this.#renewal?.atMs ?? 0) >= keptMs;
    this.#setAsideBytes ??= await sizeOfSetAside(this.#directory);
    if (!isOld && !crowdsDisk(this.#setAsideBytes, await this.#disk.measure())) return;
    await deleteSetAside(this.#directory);
    const reason = isOld ? 'they were kept for a day' : 'the disk needs the room';
    logger.info('the files of the damaged store were deleted', { path, bytes: this.#setAsideBytes, reason });
  }
}

/**
 * Whether a copy of `bytes` is in the way. The new store may grow as large as the copy, and the scheduler spares a store whose disk is
 * four fifths full. A copy that is tiny beside the free space makes no difference.
 */
export function crowdsDisk(bytes: number, { availableBytes, capacityBytes }: DiskRoom): boolean {
  return availableBytes - bytes < capacityBytes / 4 && bytes > availableBytes / 100;
}

/** Tells the former stores to leave, and returns whether all of them are gone. */
async function replaceStores(
  operators: OperatorClient,
  formerStoreIds: readonly number[],
  storeId: number,
  signal: AbortSignal,
): Promise<boolean> {
  let areGone = true;
  for (const former of await operators.listStores(signal)) {
    if (former.store === undefined || !formerStoreIds.includes(former.store.id)) continue;
    if (former.store.state === metapb.StoreState.Up) {
      // The new store stands where the former one stood, which the scheduler has to know before it places replicas.
      const { labels, leaderWeight, namespace, regionWeight } = former;
      await operators.changeStore({ storeId, labels, leaderWeight, namespace, regionWeight }, signal);
    }
    const { state } = await operators.changeStoreState(
      former.store.id,
      flotillapb.StoreStateChange.RemoveStore,
      signal,
    );
    areGone &&= state === metapb.StoreState.Tombstone;
  }
  return areGone;
}
