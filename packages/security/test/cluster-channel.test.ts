import { type AddressInfo, createServer } from 'node:net';
import { connectivityState } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { openClient } from '../src/cluster-channel.ts';

it('makes no connection for a client that is closed before its address is resolved', async () => {
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    socket.on('error', () => {}).once('data', () => socket.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const closed = openClient(address, {});
  closed.getChannel().getConnectivityState(true);
  closed.close();

  // A later client's attempt is over only after that of the closed one would have arrived.
  const later = openClient(address, {}).getChannel();
  later.getConnectivityState(true);
  await new Promise((resolve) =>
    later.watchConnectivityState(connectivityState.CONNECTING, Number.POSITIVE_INFINITY, resolve),
  );
  later.close();
  expect(connections).toBe(1);
});
