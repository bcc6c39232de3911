import { isIP } from 'node:net';
import { type ConnectionOptions, connect } from 'node:tls';
import { hostOf } from '@flotilla/runtime';
import { type LinkedOptions, openLinked } from '../linked-connection.ts';
import { GrpcClient, type GrpcClientOptions } from './grpc-client.ts';

/** The options of `openGrpc`. */
export interface OpenGrpcOptions extends LinkedOptions, Omit<GrpcClientOptions, 'authority' | 'timers'> {
  /** Encrypts the connection to a server outside the cluster. The runtime then has no certificates. */
  readonly tls?: ConnectionOptions | undefined;
}

/** Connects to a server of gRPC. @throws as `openLinked` does. */
export function openGrpc(options: OpenGrpcOptions): Promise<GrpcClient> {
  const { address, runtime, tls } = options;
  const host = hostOf(address);
  const protocols = ['h2'];
  const name = isIP(host) === 0 ? { servername: host } : {};
  return openLinked(options, {
    protocols,
    async shake(plain) {
      // TLS sends nothing that is written before it has checked the server.
      const socket =
        tls === undefined ? plain : connect({ socket: plain, host, ALPNProtocols: protocols, ...name, ...tls });
      const client = new GrpcClient(socket, { ...options, authority: address, timers: runtime.timers });
      await client.ready;
      return client;
    },
    ask: (client) => client.ping(),
    onRetired: (client) => client.retire(),
  });
}
