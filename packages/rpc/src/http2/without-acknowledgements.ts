import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { frameFlag, frameHeaderBytes, frameType, readFrameHeader } from './http2-frame.ts';

/**
 * The connection for a server that takes over after `count` SETTINGS frames have been acknowledged. The server has to read these frames,
 * and its own acknowledgements of them are left out: a client treats one too many as an error. The result has what HTTP/2 servers use of a
 * socket.
 */
export function withoutAcknowledgements(socket: Socket, count: number): Socket {
  let left = count;
  let unfinished: Buffer = Buffer.alloc(0);
  const filter = (chunk: Buffer): Buffer => {
    let rest = Buffer.concat([unfinished, chunk]);
    const kept: Buffer[] = [];
    while (left > 0 && rest.length >= frameHeaderBytes) {
      const { flags, length, type } = readFrameHeader(rest, 0);
      if (rest.length < frameHeaderBytes + length) break;
      if (type === frameType.settings && flags === frameFlag.ack) left -= 1;
      else kept.push(rest.subarray(0, frameHeaderBytes + length));
      rest = rest.subarray(frameHeaderBytes + length);
    }
    unfinished = rest;
    return Buffer.concat(left > 0 ? kept : [...kept, rest]);
  };
  const filtered = new Duplex({
    allowHalfOpen: false,
    read: () => socket.resume(),
    writev(chunks, done) {
      socket.cork();
      for (const [position, { chunk }] of chunks.entries()) {
        socket.write(left > 0 ? filter(chunk) : chunk, position === chunks.length - 1 ? done : undefined);
      }
      socket.uncork();
    },
    // All writes have left by now. The shutdown is not waited for: if HTTP/2 writes meanwhile, as for a ping, an assertion in Node's
    // `JSStreamSocket.doWrite` ends the process.
    final(done) {
      socket.end();
      done();
    },
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });
  socket.on('data', (chunk) => {
    if (!filtered.push(chunk)) socket.pause();
  });
  socket.on('end', () => filtered.push(null));
  // An error is followed by the close.
  socket.on('error', () => {});
  socket.on('close', () => filtered.destroy());
  return Object.assign(filtered, { destroySoon: () => filtered.end(() => filtered.destroy()) }) as unknown as Socket;
}
