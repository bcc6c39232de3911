import { createServer, type RequestListener, type Server, type ServerOptions } from 'node:http';
import { firstRequestMs } from '../limits.ts';

/**
 * An HTTP/1 server for connections that a port hands over with `emit('connection')`. It ends those whose request stays incomplete, which
 * Node does only for a server that has announced that it listens. `close` ends the timer for that.
 */
export function createHttp1Server(listener: RequestListener, options: ServerOptions = {}): Server {
  const server = createServer(
    { headersTimeout: firstRequestMs, connectionsCheckingInterval: 5_000, ...options },
    listener,
  );
  server.emit('listening');
  return server;
}
