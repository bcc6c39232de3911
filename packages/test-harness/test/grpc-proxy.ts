import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { hostOf, portOf } from '@flotilla/runtime';
import { onTestFinished } from 'vitest';

/** Passes HTTP/2 on to `target` and refuses all else, as a proxy of gRPC does. Resolves with its address, and ends with the test. */
export async function grpcProxy(target: string): Promise<string> {
  const sockets = new Set<Socket>();
  const keep = (socket: Socket): Socket => {
    sockets.add(socket);
    return socket.on('error', () => {});
  };
  const proxy = createServer({ noDelay: true }, (near) => {
    keep(near).once('data', (first) => {
      if (!String(first).startsWith('PRI')) return void near.end('HTTP/1.1 400 Bad Request\r\n\r\n');
      const far = keep(connect({ host: hostOf(target), port: portOf(target), noDelay: true }));
      far.write(first);
      near.pipe(far).pipe(near);
      far.on('close', () => near.destroySoon());
      near.on('close', () => far.destroy());
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}
