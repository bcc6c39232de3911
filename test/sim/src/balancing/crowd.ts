import { ClientError } from '@flotilla/client';
import type { FaultContext } from '../fault-context.ts';

const readsAtOnce = 30;
const pauseMs = 15_000;

/** Reads all over the clients' keys until the faults end, so that regions are split and moved for their load. */
export async function readAsCrowd({ cluster, isOver, plan }: FaultContext): Promise<void> {
  const patience = { requestTimeoutMs: 60_000, attemptTimeoutMs: 30_000, retryInitialMs: 2_000, retryMaxMs: 15_000 };
  const client = cluster.createClient('crowd', patience);
  const random = cluster.world.random.fork('crowd');
  const read = async (): Promise<void> => {
    try {
      await client.get(`${random.integer(0, plan.clients)}/${random.integer(100, 1_000)}`);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
    }
  };
  while (!isOver()) {
    await Promise.all(Array.from({ length: readsAtOnce }, read));
    await client.runtime.timers.sleep(pauseMs);
  }
  await client.close();
}
