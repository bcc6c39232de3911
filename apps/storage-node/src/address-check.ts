import type { Runtime } from '@flotilla/runtime';
import { describeHolderOf } from '@flotilla/server';
import type { DataDirectory } from './data-directory.ts';
import { NodeError } from './node-error.ts';

/**
 * Refuses to advertise the address of another running node. The scheduler would refuse the store too, but only after the node's member has
 * told the others of the address. An address that the node has registered with before is not asked.
 *
 * @throws {NodeError} `portInUse`.
 */
export async function refuseTakenAddress(
  { identity }: DataDirectory,
  advertise: string | undefined,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<void> {
  if (advertise === undefined || advertise === identity.address) return;
  const holder = await describeHolderOf(advertise, runtime, signal);
  if (holder === undefined) return;
  const own = identity.storeId === undefined ? 'this new node' : `store ${identity.storeId}`;
  const message = `${own} cannot have the address ${advertise}, because ${holder} is alive at it; give each node an address of its own (--advertise)`;
  throw new NodeError('portInUse', message);
}
