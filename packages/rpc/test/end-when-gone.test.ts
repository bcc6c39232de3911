import { once } from 'node:events';
import { connect } from 'node:http2';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { endWhenGone } from '../src/http2/end-when-gone.ts';
import { Http2Connection } from '../src/http2/http2-connection.ts';

const { timers } = createSystemRuntime({ logger: silentLogger });

/** Listens, and probes each connection every few milliseconds. */
async function listen(patienceMs: number): Promise<{ readonly port: number; next(): Promise<Http2Connection> }> {
  const server = createServer((socket) => {
    const connection = new Http2Connection(socket, { timers, onStream: () => {}, onError: () => {} });
    endWhenGone(connection, timers, { everyMs: 10, patienceMs });
    server.emit('served', connection);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
  });
  return {
    port: (server.address() as AddressInfo).port,
    next: async () => (await once(server, 'served'))[0] as Http2Connection,
  };
}

test('a client that answers no more is let go', async () => {
  const { next, port } = await listen(50);
  const [session, socket] = [next(), createConnection({ host: '127.0.0.1', port })];
  onTestFinished(() => {
    socket.destroy();
  });
  // The opening of HTTP/2 with empty settings; then nothing, as of a host that lost its power.
  socket.write(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), Buffer.of(0, 0, 0, 4, 0, 0, 0, 0, 0)]));
  const connection = await session;
  await new Promise<void>((resolve) => connection.whenClosed(resolve));
});

test('a client that lives keeps its connection, however little it says', async () => {
  const { next, port } = await listen(10_000);
  const session = next();
  const client = connect(`http://127.0.0.1:${port}`);
  onTestFinished(() => client.destroy());
  let probes = 0;
  await new Promise<void>((resolve) => {
    client.on('ping', () => {
      probes += 1;
      if (probes === 20) resolve();
    });
  });
  expect((await session).isClosed).toBe(false);
});
