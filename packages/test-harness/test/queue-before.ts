import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/**
 * Passes each connection on to a port after a wait, as the kernel does for a process that gets too little CPU time. Resolves with the address
 * of the queue, which ends with the test.
 */
export async function queueBefore(target: number, queuedMs: number, port = 0): Promise<string> {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (near) => {
    sockets.add(near.on('error', () => {}));
    const timer = setTimeout(() => {
      const far = connect({ host: '127.0.0.1', port: target, noDelay: true }).on('error', () => near.destroy());
      near.on('close', () => far.destroy());
      near.pipe(far).pipe(near);
    }, queuedMs);
    near.on('close', () => clearTimeout(timer));
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
