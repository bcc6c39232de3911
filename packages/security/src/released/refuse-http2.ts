import { performServerHandshake } from 'node:http2';
import type { Socket } from 'node:net';
import { createSystemTimers } from '@flotilla/runtime';

/** gRPC's status for a caller who has not shown who it is. */
const unauthenticated = '16';
/** A client that asks nothing for so long is not waited for. */
const patienceMs = 5_000;
/**
 * How long a connection goes on refusing. Certificates are judged once for each connection, so a client needs a new one after they have
 * been mended. Ending it with the first answer would cut off the calls that were sent together, and cost a handshake for each call.
 */
const refusingMs = 1_000;

/**
 * Answers an HTTP/2 connection with the reason why nothing is served, so that its client can show it to the user.
 *
 * @deprecated This uses `node:http2`, through which a client can end the process. A port of `openListeningPort` refuses strangers without it.
 */
export function refuseHttp2(socket: Socket, reason: string): void {
  const session = performServerHandshake(socket);
  session.setTimeout(patienceMs, () => session.destroy());
  session.on('error', () => {});
  session.once('stream', () => {
    const ending = createSystemTimers({ unref: true }).after(refusingMs, () => session.close());
    session.once('close', () => ending.cancel());
  });
  session.on('stream', (stream, headers) => {
    stream.on('error', () => {});
    if (String(headers['content-type']).startsWith('application/grpc')) {
      const status = { 'grpc-status': unauthenticated, 'grpc-message': encodeURI(reason) };
      stream.respond({ ':status': 200, 'content-type': 'application/grpc', ...status }, { endStream: true });
    } else {
      stream.respond({ ':status': 403, 'content-type': 'text/plain; charset=utf-8' });
      stream.end(`${reason}\n`);
    }
  });
}
