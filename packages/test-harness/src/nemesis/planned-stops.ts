import type { SchedulerMember } from '@flotilla/scheduler';
import { handOver } from '@flotilla/server';
import type { TestCluster, TestNode } from '../cluster/test-cluster.ts';
import { startNode } from './crashes.ts';
import { type Fault, pass, randomNode } from './nemesis.ts';

/** A node's default time for its hand-over. */
const shutdownMs = 5_000;
const lookEveryMs = 10;

/** One store hands its regions over and closes, as at SIGTERM, and comes back. Other faults go on, and may end its process sooner. */
export const stops: Fault = async (context, random) => {
  const { cluster, excused, plan, trace } = context;
  const node = randomNode(context, random);
  if (node === undefined) return;
  const { run } = node;
  // Now and then the time is too short, so that the store closes in the middle of its transfers.
  const share = random.fraction() < 0.3 ? random.fraction() * 0.02 : 1;
  trace.note(`${node.name} hands over`);
  await handOverAndClose(cluster, node, { timeoutMs: share * shutdownMs * plan.timeScale, pace: plan.timeScale });
  if (run.isOver) return;
  trace.note(`${node.name} has stopped`);
  cluster.crash(node, { keepsPageCache: true });
  // Another fault has taken it in hand meanwhile, and starts it.
  if (excused.has(node)) return;
  await pass(context, 1 + random.fraction() ** 2 * 8_000);
  await startNode(context, node);
};

/** How a node stops. */
export interface PlannedStop {
  readonly timeoutMs?: number;
  /** The node's member of the scheduler, if it has one. */
  readonly member?: SchedulerMember | undefined;
  /** The `timeScale` of the cluster. */
  readonly pace?: number;
}

/** Takes the steps of a storage node's stop. Resolves after them, or when the store's process has ended; the caller ends that process otherwise. */
export async function handOverAndClose(cluster: TestCluster, node: TestNode, stop: PlannedStop): Promise<void> {
  const { run, runtime, store } = node;
  if (store === undefined) return;
  const { member, pace = 1, timeoutMs = shutdownMs } = stop;
  const steps = async (): Promise<void> => {
    await handOver({ store, host: { member }, archive: { finish: async () => {} } }, runtime, timeoutMs);
    if (run.isOver) return;
    cluster.network.detach(node.storeId);
    await store.close();
  };
  let hasEnded = false;
  const stopping = steps().finally(() => {
    hasEnded = true;
  });
  // The code of a process that has crashed never goes on.
  const watchProcess = async (): Promise<void> => {
    while (!hasEnded && !run.isOver) await cluster.clock.timers.sleep(lookEveryMs * pace);
  };
  await Promise.race([stopping, watchProcess()]);
}
