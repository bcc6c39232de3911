import type { Socket } from 'node:net';

/** A client that asks nothing for so long is not waited for. */
const patienceMs = 5_000;

/** Answers an HTTP/1 connection with the reason why nothing is served. */
export function refuseHttp1(socket: Socket, reason: string): void {
  const body = Buffer.from(`${reason}\n`);
  const head = [
    'HTTP/1.1 403 Forbidden',
    'content-type: text/plain; charset=utf-8',
    `content-length: ${body.length}`,
    'connection: close',
  ];
  socket.on('error', () => {});
  socket.setTimeout(patienceMs, () => socket.destroy());
  // What the client still sends is read, so that the answer reaches it.
  socket.resume();
  socket.end(Buffer.concat([Buffer.from(`${head.join('\r\n')}\r\n\r\n`), body]));
}
