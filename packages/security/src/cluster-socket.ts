import { connect as connectInClear, isIP, type Socket } from 'node:net';
import { connect as connectSecurely } from 'node:tls';
import type { Runtime } from '@flotilla/runtime';
import { secureContextOf } from './secure-context.ts';
import { wrongNameError } from './server-name.ts';

/** The part of the runtime that determines how connections are made. */
export type Connecting = Pick<Runtime, 'certificates'>;

/** A connection to a port of the cluster for protocols that are not gRPC; `connect` is emitted when it can be used. */
export function openSocket(
  {
    host,
    port,
    allowHalfOpen = false,
  }: { readonly host: string; readonly port: number; readonly allowHalfOpen?: boolean },
  { certificates }: Connecting,
): { readonly socket: Socket; readonly readyEvent: 'connect' | 'secureConnect' } {
  if (certificates === undefined)
    return { socket: connectInClear({ host, port, allowHalfOpen, noDelay: true }), readyEvent: 'connect' };
  const socket = connectSecurely({
    ...{ host, port, allowHalfOpen, secureContext: secureContextOf(certificates.current) },
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity: (_name, certificate) => wrongNameError(host, certificate),
  });
  socket.setNoDelay(true);
  return { socket, readyEvent: 'secureConnect' };
}
