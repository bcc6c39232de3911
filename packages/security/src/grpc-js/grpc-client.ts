import { untilAborted } from '@flotilla/runtime';
import { type ChannelCredentials, Client, type ClientOptions, status } from '@grpc/grpc-js';

/**
 * A client of grpc-js whose `close` also stops the connection that is being made. The client must not share its subchannels.
 */
export function createGrpcClient(address: string, credentials: ChannelCredentials, options: ClientOptions): Client {
  // The state of a channel does not tell this: a closed channel may leave `SHUTDOWN` again.
  const closing = new AbortController();
  const halting = withConnectors(credentials, (connector) => haltOnceClosed(connector, closing.signal));
  const client = new Client(address, halting, options);
  // A subclass would load grpc-js with this module.
  const close = client.close.bind(client);
  client.close = () => {
    closing.abort();
    close();
  };
  return client;
}

/**
 * Makes an empty call as a ping, since grpc-js sends those of HTTP/2 only by its own timer. Resolves with whether the server has answered,
 * be it that it has no such method.
 */
export function pingOverGrpc(client: Client, path: string): Promise<boolean> {
  const same = (bytes: Buffer): Buffer => bytes;
  // A client that is closed throws.
  return new Promise<boolean>((resolve) => {
    client.makeUnaryRequest(path, same, same, Buffer.alloc(0), (error) =>
      resolve(error === null || error.code === status.UNIMPLEMENTED),
    );
  }).catch(() => false);
}

/** What makes the connections of a channel. */
export type Connector = ReturnType<ChannelCredentials['_createSecureConnector']>;

/**
 * Derives credentials whose connectors `adapt` changes. grpc-js shows its sockets to nobody else (`Http2SubchannelConnector.connect` in its
 * `transport.ts`), and has no channel option for them. The method is an abstract one of the exported class, by which credentials are written.
 */
export function withConnectors(plain: ChannelCredentials, adapt: (connector: Connector) => void): ChannelCredentials {
  const derived: ChannelCredentials = Object.create(plain);
  derived._createSecureConnector = (...args) => {
    const connector = plain._createSecureConnector(...args);
    adapt(connector);
    return connector;
  };
  return derived;
}

/**
 * grpc-js goes on connecting for a channel that was closed during its pause after a failure (`Subchannel.unref`), or before its address was
 * resolved. Such an attempt is left waiting, and is collected with its channel. After a failure grpc-js would try again, for ever.
 *
 * Nor does grpc-js end a TLS handshake, which keeps the process alive for as long as the server is stopped.
 */
function haltOnceClosed(connector: Connector, closed: AbortSignal): void {
  const connect = connector.connect.bind(connector);
  const waitForReady = connector.waitForReady.bind(connector);
  connector.waitForReady = async () => {
    if (!closed.aborted) await waitForReady();
    if (closed.aborted) await new Promise(() => {});
  };
  // grpc-js destroys the socket when this rejects.
  connector.connect = (socket) => untilAborted(connect(socket), closed);
}
