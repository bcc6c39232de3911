import type { TestCluster, TransactionClientPlan } from '@flotilla/test-harness';
import { intercepting } from '../faulty-channels.ts';

export const empty = { waiting: 0, delayed: 0, active: 0, failed: 0 };
export const never = () => new Promise<never>(() => {});

/** A client's queue, with the means to end its process. */
export function processOf(cluster: TestCluster, name: string, plan: TransactionClientPlan = {}) {
  const runtime = cluster.world.createRuntime(name);
  const client = cluster.createTransactionClient(name, { runtime, ...plan });
  return { runtime, client, queue: client.queue<string>('mails') };
}

export function pass(cluster: TestCluster, ms: number): Promise<void> {
  return cluster.run(cluster.clock.timers.sleep(ms), ms + 1);
}

/** Counts the requests that write with their keys and bytes, and those that lose a conflict. With `part`, only the requests with that in a key. */
export function countingWrites(part?: string) {
  const counts = { writes: 0, keys: 0, bytes: 0, conflicts: 0 };
  const through = intercepting('KvPrewrite', async (send, _count, request) => {
    const outcome = await send();
    const { mutations } = request as { mutations: { key: Uint8Array; value: Uint8Array }[] };
    if (part !== undefined && !mutations.some(({ key }) => Buffer.from(key).includes(part))) return outcome;
    const isLost = outcome.type === 'answered' && (outcome.response as { errors: unknown[] }).errors.length > 0;
    counts[isLost ? 'conflicts' : 'writes'] += 1;
    for (const { value } of isLost ? [] : mutations) {
      counts.keys += 1;
      counts.bytes += value.length;
    }
    return outcome;
  });
  return { counts, through };
}
