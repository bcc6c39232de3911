import { etcdserverpb, v3lockpb } from '@flotilla/protocol';
import { type ServedMethod, unary } from '@flotilla/rpc/server';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { Contention } from './contention.ts';

/** etcd's service `Lock`. */
export function createLockService(context: ServiceContext): ServedMethod[] {
  const calls = new MachineCalls(context);
  const contention = new Contention(calls, context.machine);
  return [
    unary(v3lockpb.Lock.lock, async ({ name, lease }, call) => {
      const place = await contention.enter(call, name, lease, new Uint8Array(0));
      return { header: await contention.awaitTurn(call, name, place), key: place.key };
    }),
    unary(v3lockpb.Lock.unlock, async ({ key }, call) => {
      const deleteRange = etcdserverpb.DeleteRangeRequest.create({ key });
      return { header: calls.headerOf(await calls.command(call, { deleteRange }, 'deleteRange')) };
    }),
  ];
}
