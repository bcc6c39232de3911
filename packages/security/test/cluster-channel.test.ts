import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { Certificates } from '@flotilla/runtime';
import { connectivityState } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { openClient } from '../src/grpc-js/cluster-channel.ts';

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

it('ends a TLS handshake that the server does not answer when its client is closed', async () => {
  const silent = createServer();
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void silent.close());
  // The handshake does not get as far as certificates.
  const certificates = { current: { authorities: '' }, place: {} } as unknown as Certificates;
  const client = openClient(`127.0.0.1:${(silent.address() as AddressInfo).port}`, { certificates });
  client.getChannel().getConnectivityState(true);
  const [socket] = await once(silent, 'connection');
  const [hello] = await once(socket, 'data');
  expect(hello[0]).toBe(0x16);
  client.close();
  await once(socket, 'close');
});
