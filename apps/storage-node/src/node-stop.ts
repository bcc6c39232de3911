import type { RaftStore } from '@flotilla/raftstore';
import type { Closing, Deadline, Runtime, TimerHandle } from '@flotilla/runtime';
import { handOver, type NodeDuties } from '@flotilla/server';
import type { CleanupStack } from './cleanup-stack.ts';
import type { StorageNodeConfig } from './config.ts';

/** What a stop needs of its node. */
interface StoppingNode {
  readonly cleanup: CleanupStack;
  readonly config: StorageNodeConfig;
  readonly runtime: Runtime;
  readonly onStopWarning?: ((text: string) => void) | undefined;
}

const handOverWarning =
  'the node has stopped before it had handed over all regions that it led, so the other nodes have to elect leaders';

/** The shares of a stop's time: the hand-over, and then the calls under way. */
const handingOver = { reserveMs: 200, leastMs: 500 };
const finishingCalls = { leastMs: 200 };
/** What a stop has for the calls under way after a hand-over that has taken all its time. */
const afterHandOverMs = 2_000;

/** A region that has been without a leader at so many looks in a row may have lost its majority, and calls to it would never end. */
const leaderlessLooks = 5;
const lookEveryMs = 200;

/** The time of a stop whose caller gives none. */
export function stopMsOf({ shutdownTimeoutMs }: StorageNodeConfig): number {
  return shutdownTimeoutMs + afterHandOverMs;
}

/**
 * Hands over first, so that the cluster need not wait for an election; a store that has failed cannot, and has no `duties`. Then closes
 * the servers, then their dependencies. The limits end the waits for other processes, and the files are closed in any case.
 */
export async function stopNode(
  { cleanup, config, onStopWarning, runtime }: StoppingNode,
  duties: NodeDuties | undefined,
  closing: Closing,
): Promise<void> {
  if (duties !== undefined && config.shutdownTimeoutMs > 0) {
    const timeoutMs = Math.min(config.shutdownTimeoutMs, closing.step(handingOver).timeoutMs);
    if (!(await handOver(duties, runtime, timeoutMs, closing.signal))) {
      runtime.logger.warn(handOverWarning);
      onStopWarning?.(handOverWarning);
    }
  }
  using deadline = closing.step(finishingCalls).deadline();
  const looks = duties && endWithoutLeaders(deadline, duties.store, runtime);
  await cleanup.run(deadline.signal);
  looks?.cancel();
}

function endWithoutLeaders(deadline: Deadline, store: RaftStore, { timers }: Runtime): TimerHandle {
  let looks = 0;
  return timers.every(lookEveryMs, () => {
    looks = store.status().some(({ leader }) => leader === undefined) ? looks + 1 : 0;
    if (looks === leaderlessLooks) deadline.end();
  });
}
