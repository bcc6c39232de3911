import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { dial, relayOpening } from '@flotilla/security';
import { expect, onTestFinished, test } from 'vitest';
import { formatListenAddress } from '../src/port/listen-address.ts';
import { openListeningPort } from '../src/port/listening-port.ts';
import { createRelayProtocol } from '../src/port/relay-protocol.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const echoOpening = Buffer.from('ECHO\n');

/** A port that echoes, and relays to the addresses of `cluster`, which it joins. */
async function startPort(cluster: Set<string>): Promise<string> {
  const relay = createRelayProtocol({ isOfCluster: async (address) => cluster.has(address), runtime });
  const serve = (socket: Socket): void => {
    socket.allowHalfOpen = true;
    socket.on('error', () => {}).pipe(socket);
  };
  const protocols = [relay, { name: 'echo', opening: echoOpening, serve }];
  const port = await openListeningPort({ address: { host: '127.0.0.1', port: 0 }, protocols, runtime });
  onTestFinished(async () => {
    port.close();
    await relay.shutDown?.(0);
  });
  cluster.add(formatListenAddress(port.address));
  return formatListenAddress(port.address);
}

/** A server of another kind, which notes what it is sent. */
async function startStranger(): Promise<{ readonly address: string; readonly heard: string[] }> {
  const heard: string[] = [];
  const server = createServer((socket) => {
    socket
      .on('error', () => {})
      .on('data', (chunk) => {
        heard.push(String(chunk));
        socket.end('HTTP/1.1 400 Bad Request\r\n\r\n');
      });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, heard };
}

test('bytes pass both ways, and answers still come after the caller has ended its half', async () => {
  const cluster = new Set<string>();
  const socket = await dial(await startPort(cluster), await startPort(cluster), runtime).connected;
  const sent = Buffer.concat([echoOpening, Buffer.alloc(8 * 1024 * 1024, 'flotilla')]);
  socket.end(sent);
  expect(Buffer.concat(await socket.toArray()).equals(sent)).toBe(true);
});

test('an address outside the cluster is not connected to', async () => {
  const { address, heard } = await startStranger();
  const { connected } = dial(address, await startPort(new Set()), runtime);
  await expect(connected).rejects.toThrow('the address is not of this cluster');
  expect(heard).toEqual([]);
});

test("a target that is no Flotilla port gets none of the caller's bytes", async () => {
  const { address, heard } = await startStranger();
  const { connected } = dial(address, await startPort(new Set([address])), runtime);
  await expect(connected).rejects.toThrow(`${address} was not relayed: a server on the way knows no relaying`);
  expect(heard).toEqual(['FLOTILLA-RELAYED/1\n']);
});

test('a relayed connection is not relayed again', async () => {
  const cluster = new Set<string>();
  const socket = await dial(await startPort(cluster), await startPort(cluster), runtime).connected;
  socket.write(`${relayOpening}${await startPort(cluster)}\n`);
  expect(await socket.toArray().catch(() => [])).toEqual([]);
});

test('a server that knows nothing of relaying is named as such', async () => {
  const { connected } = dial('127.0.0.1:1', (await startStranger()).address, runtime);
  await expect(connected).rejects.toThrow('a server on the way knows no relaying');
});
