import { request } from 'node:http';
import { metapb } from '@flotilla/protocol';
import { Deadline, type Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { createClusterAgent } from '@flotilla/security';

/** Finds the stores of the cluster. */
type StoreDirectory = Pick<SchedulerClient, 'getAllStores'>;

const answerTimeoutMs = 1_000;
/** The header of the page `/version` that tells what the store's machine knows beyond accounts and alarms. Nodes of release 0.8 also look for `grants` in it. */
export const knowledgeHeader = 'x-flotilla-knows';

/** Whether every other store answers, and keeps the token key and the password hashes from users. Never rejects. */
export async function allKeepSecrets(
  stores: StoreDirectory,
  ownId: number,
  runtime: Pick<Runtime, 'certificates' | 'clock' | 'timers'>,
): Promise<boolean> {
  const all = await stores.getAllStores().catch(() => undefined);
  const others = all?.filter(({ id, state }) => id !== ownId && state !== metapb.StoreState.Tombstone);
  const answers = await Promise.all((others ?? []).map(({ address }) => keepsSecrets(address, runtime)));
  return others !== undefined && answers.every(Boolean);
}

async function keepsSecrets(
  address: string,
  runtime: Pick<Runtime, 'certificates' | 'clock' | 'timers'>,
): Promise<boolean> {
  using patience = new Deadline(runtime, { timeoutMs: answerTimeoutMs });
  return await new Promise<boolean>((resolve, reject) => {
    const agent = createClusterAgent(runtime);
    const call = request(`http://${address}/version`, { agent, signal: patience.signal }, (response) => {
      response.resume();
      resolve(response.statusCode === 200 && String(response.headers[knowledgeHeader]).includes('secrets'));
    });
    call.on('error', reject);
    call.end();
  }).catch(() => false);
}
