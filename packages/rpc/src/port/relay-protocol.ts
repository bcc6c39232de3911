// The relay's side of `security/src/relay-request.ts`. Before any byte of the caller is passed on, the relay sends `relayedOpening` and
// the target repeats it. So only a Flotilla port can be a target, and the target knows that the connection has made its one hop.
import { connect, type Socket } from 'node:net';
import { hostOf, isDialable, portOf, type Runtime } from '@flotilla/runtime';
import { readOpening, relayOpening } from '@flotilla/security';
import { descriptorBudget } from './descriptor-budget.ts';
import type { PortProtocol } from './port-protocol.ts';

/** What a relay sends first to its target, outside TLS. The caller's own connection follows. */
export const relayedOpening: Uint8Array = Buffer.from('FLOTILLA-RELAYED/1\n');

/** The options of `createRelayProtocol`. */
export interface RelayProtocolOptions {
  /** Whether an address is that of a node or a scheduler of this cluster. Nothing else is connected to. */
  readonly isOfCluster: (address: string) => Promise<boolean>;
  readonly runtime: Runtime;
}

/** The time for the caller's request and the target's answer together. */
const setUpMs = 10_000;
/** The system probes a connection that is idle for this long, which ends one whose other side has vanished. */
const keepAliveMs = 30_000;
/** The longest that one side is given to read the rest after the other side has gone. */
const drainMs = 30_000;

/** Passes connections on to other processes of the cluster, for callers that do not reach them directly. */
export function createRelayProtocol(options: RelayProtocolOptions): PortProtocol {
  const sockets = new Set<Socket>();
  const own = (socket: Socket): Socket => {
    sockets.add(socket);
    socket.allowHalfOpen = true;
    socket.setKeepAlive(true, keepAliveMs);
    return socket.on('error', () => {}).on('close', () => sockets.delete(socket));
  };
  return {
    name: 'relay',
    opening: relayOpening,
    isForClients: true,
    isForFirstHop: true,
    serve: (socket) => void relay(own(socket), own, options),
    // The calls on relayed connections are other nodes' calls, whose callers know what a lost connection means.
    async shutDown() {
      for (const socket of sockets) socket.destroy();
      return 'ended';
    },
  };
}

async function relay(caller: Socket, own: (socket: Socket) => Socket, options: RelayProtocolOptions): Promise<void> {
  const { clock, logger, timers } = options.runtime;
  let target: Socket | undefined;
  const giveUp = (): void => {
    target?.destroy();
    caller.destroy();
  };
  const timer = timers.after(setUpMs, giveUp);
  caller.on('end', giveUp).on('close', giveUp);
  try {
    caller.write(relayOpening);
    const [address = ''] = await readOpening(caller, relayOpening, 1);
    if (!isDialable(address) || !(await options.isOfCluster(address)))
      throw new Error('the address is not of this cluster');
    if (caller.destroyed) return;
    target = own(connect({ host: hostOf(address), port: portOf(address), noDelay: true }));
    if (!descriptorBudget().admit(target, logger, clock)) throw new Error('the relay is near its limit of open files');
    target.write(relayedOpening);
    await readOpening(target, relayedOpening, 0);
    caller.off('end', giveUp).off('close', giveUp).write('\n');
    join(caller, target);
    join(target, caller);
  } catch (error) {
    target?.destroy();
    caller.write(`${(error as Error).message.replaceAll('\n', ' ')}\n`);
    caller.destroySoon();
  } finally {
    timer.cancel();
  }
}

/** Passes bytes on at the pace of the reader, and ends `to` when `from` is gone. */
function join(from: Socket, to: Socket): void {
  from.pipe(to);
  from.on('close', () => {
    to.setTimeout(drainMs, () => to.destroy());
    to.destroySoon();
  });
}
