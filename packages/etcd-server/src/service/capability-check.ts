import { request } from 'node:http';
import { metapb } from '@flotilla/protocol';
import { Deadline, type Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { createClusterAgent } from '@flotilla/security';
import { etcdError } from '../etcd-error.ts';

/** Finds the stores of the cluster. */
type StoreDirectory = Pick<SchedulerClient, 'getAllStores'>;

const answerTimeoutMs = 1_000;
/** The header of the page `/version` that tells what the store's machine knows beyond accounts and alarms. */
export const knowledgeHeader = 'x-flotilla-knows';

/** Capabilities that stores are known to have; a store never loses one. */
const capable = new Set<string>();

/**
 * Makes sure that no store of the cluster is of a version that does not know accounts and alarms, or `grants` beyond etcd's: it would apply
 * their commands otherwise, and differ from the others for good. One that does not answer is taken for one that is down.
 *
 * @throws {EtcdError} `notCapable`.
 */
export async function checkCapabilities(
  stores: StoreDirectory,
  ownId: number,
  runtime: Pick<Runtime, 'certificates' | 'clock' | 'timers'>,
  signal: AbortSignal,
  wanted: 'accounts' | 'grants' = 'accounts',
): Promise<void> {
  const others = (await stores.getAllStores(signal)).filter(
    ({ id, address }) => id !== ownId && !capable.has(`${id} ${address} ${wanted}`),
  );
  await Promise.all(
    others.map(async ({ id, address }) => {
      const version = await askVersion(address, wanted, runtime);
      if (version === 'old') throw etcdError('notCapable');
      if (version === 'current') capable.add(`${id} ${address} ${wanted}`);
    }),
  );
}

/** Whether every other store answers, and keeps the token key and the password hashes from users. Never rejects. */
export async function allKeepSecrets(
  stores: StoreDirectory,
  ownId: number,
  runtime: Pick<Runtime, 'certificates' | 'clock' | 'timers'>,
): Promise<boolean> {
  const all = await stores.getAllStores().catch(() => undefined);
  const others = all?.filter(({ id, state }) => id !== ownId && state !== metapb.StoreState.Tombstone);
  const versions = await Promise.all((others ?? []).map(({ address }) => askVersion(address, 'secrets', runtime)));
  return others !== undefined && versions.every((version) => version === 'current');
}

/** Older versions speak nothing but HTTP/2 on this address, and hang up. */
async function askVersion(
  address: string,
  wanted: 'accounts' | 'grants' | 'secrets',
  runtime: Pick<Runtime, 'certificates' | 'clock' | 'timers'>,
): Promise<'current' | 'old' | 'down'> {
  using patience = new Deadline(runtime, { timeoutMs: answerTimeoutMs });
  try {
    const isCurrent = await new Promise<boolean>((resolve, reject) => {
      const agent = createClusterAgent(runtime);
      const call = request(`http://${address}/version`, { agent, signal: patience.signal }, (response) => {
        response.resume();
        const knows = String(response.headers[knowledgeHeader]).includes(wanted);
        resolve(response.statusCode === 200 && (wanted === 'accounts' || knows));
      });
      call.on('error', reject);
      call.end();
    });
    return isCurrent ? 'current' : 'old';
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ECONNREFUSED' || patience.signal.aborted ? 'down' : 'old';
  }
}
