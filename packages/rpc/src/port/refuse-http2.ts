import type { Socket } from 'node:net';
import type { Timers } from '@flotilla/runtime';
import { grpcStatus } from '../grpc/grpc-status.ts';
import { Http2Connection } from '../http2/http2-connection.ts';

/** No refused client is waited for longer than this. */
const patienceMs = 5_000;
/**
 * How long a connection goes on refusing. Certificates are judged once for each connection, so a client needs a new one after they have
 * been mended. Ending it with the first answer would cut off the calls that were sent together, and cost a handshake for each call.
 */
const refusingMs = 1_000;

/** Answers an HTTP/2 connection with the reason why nothing is served, so that its client can show it to the user. */
export function refuseHttp2(socket: Socket, reason: string, timers: Pick<Timers, 'after' | 'defer'>): void {
  let hasRefused = false;
  const after = (delayMs: number, act: () => void): void => {
    const timer = timers.after(delayMs, act);
    connection.whenClosed(() => timer.cancel());
  };
  const connection = new Http2Connection(socket, {
    timers,
    onError: () => {},
    onStream: (stream) => {
      if (!hasRefused) after(refusingMs, () => connection.close());
      hasRefused = true;
      if (stream.headers.get('content-type')?.startsWith('application/grpc'))
        stream.finish({ code: grpcStatus.UNAUTHENTICATED, message: reason });
      else stream.finish({ code: 0, message: `${reason}\n`, httpStatus: 403 });
    },
  });
  after(patienceMs, () => connection.destroy());
}
