// A commit that a read overtakes, across a change of leader. The faults of a seed hardly ever bring this about: any later read on the new
// leader's store, of whichever key, hides a leader that has forgotten the reads of its predecessor.
import { metapb, tinykvpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { clusterKeyOf, TransactionError } from '@flotilla/transaction';
import { withAttempts } from './attempts.ts';
import type { FaultContext } from './fault-context.ts';
import type { SimulationExtension } from './simulation.ts';
import { ViolationError } from './violation-error.ts';

const key = 'overtaken';

/**
 * When the other faults are over, a prewrite is held back while a later snapshot reads its key and the region gets another leader. The
 * snapshot must not see the commit afterwards.
 */
export const overtakenCommit: SimulationExtension = {
  async prepare() {},
  async disturb() {},
  async settle(context) {
    const { cluster, plan, trace } = context;
    await cluster.run(overtake(context), 120_000 * plan.timeScale).catch((error: unknown) => {
      // Regions may still be moving. A call that fails has seen nothing wrong.
      if (!(error instanceof TransactionError)) throw error;
      trace.note(`overtaken commit: ${error.code}`);
    });
  },
};

async function overtake(context: FaultContext): Promise<void> {
  const { cluster, plan } = context;
  const config = { timeoutMs: 30_000 * plan.timeScale, lockTtlMs: 30_000 * plan.timeScale };
  const reader = cluster.createTransactionClient('overtaking reader', { config });
  let overtaking: Promise<{ readAgain: () => Promise<void> }> | undefined;
  const readAndHandOver = async () => {
    const snapshot = await reader.snapshot();
    const first = await snapshot.get(key);
    assert(first === undefined, 'the overtaken key was written before its prewrite');
    await handOver(context);
    const readAgain = async (): Promise<void> => {
      for await (const _ of snapshot.scan({ prefix: key }))
        throw new ViolationError('a snapshot has not found a key, and finds the key after a change of leader');
    };
    return { readAgain };
  };
  const through = withAttempts((inner) => async (storeId, method, ...rest) => {
    if (method.path === tinykvpb.TinyKv.kvPrewrite.path) {
      overtaking ??= readAndHandOver();
      await overtaking.catch(() => undefined);
    }
    return inner.attempt(storeId, method, ...rest);
  });
  // A timestamp that the new leader fetches lies after the read anyway. One that the writer has fetched does not.
  const leaderTimestamps = plan.seed % 2 === 0;
  const writer = cluster.createTransactionClient('overtaken writer', {
    config: { ...config, leaderTimestamps },
    through,
  });
  try {
    await writer.transaction(async (tx) => tx.put(key, (await tx.get(key)) ?? 'first'));
    await (await overtaking)?.readAgain();
  } finally {
    await Promise.all([reader.close(), writer.close()]);
  }
}

/** Asks for another leader of the key's region, and gives the transfer a moment. */
async function handOver({ cluster, plan }: FaultContext): Promise<void> {
  const region = cluster.scheduler.mustRegion(clusterKeyOf(Buffer.from(key)));
  const leader = cluster.leader(region.id);
  // An order for a store that is lost for good would never end, and would keep the region from its repair.
  const others = new Set(cluster.nodes.filter((node) => node !== leader).map(({ storeId }) => storeId));
  const successor = region.peers.find(({ role, storeId }) => role === metapb.PeerRole.Voter && others.has(storeId));
  if (successor === undefined || !cluster.scheduler.isSettled(region.id)) return;
  cluster.scheduler.transferLeader(region.id, successor);
  for (let waits = 0; waits < 100 && cluster.leader(region.id)?.storeId !== successor.storeId; waits += 1)
    await cluster.clock.timers.sleep(20 * plan.timeScale);
}
