import { readFile } from 'node:fs/promises';
import { connect as connectSocket, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { callOpening } from '@flotilla/protocol';
import { parseListenAddress } from '@flotilla/rpc';
import { HopelessError, ProcessCluster, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { closedAfterTest } from '../databases.ts';

/** The greeting of a caller over frames, which names no cluster. */
const opening = Buffer.concat([callOpening, Buffer.of(0, 0, 0, 1), Buffer.from('0')]);
const probe = 'GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\n';
const program = (name: string): string => fileURLToPath(new URL(`../../dist/bin/${name}.js`, import.meta.url));

test.runIf(process.platform === 'linux')('a node without room for clients serves peers and operators', async () => {
  const launcher = ['/bin/sh', '-c', 'ulimit -n 256 && exec "$@"', 'sh'];
  const cluster = closedAfterTest(
    await ProcessCluster.create({
      programs: { node: program('flotilla-node'), scheduler: program('flotilla-scheduler') },
      scheduler: 'inside',
      placementOf: (member) => (member === 0 ? { launcher } : {}),
    }),
  );
  const { http, listen, logPath } = cluster.planOf(0);
  cluster.spawn(0);
  await cluster.awaitReady(0);
  const early = closedAfterTest(await connect(listen, { timeoutMs: 60_000 }));
  await early.put('ship', 'Fram');

  // More than the limit itself, over all listeners. They give signs of life, as clients do.
  const leaked: Socket[] = [];
  const keepalive = setInterval(() => {
    for (const socket of leaked)
      socket.write(socket.remotePort === parseListenAddress(http).port ? probe : Buffer.alloc(4));
  }, 3_000);
  onTestFinished(() => {
    clearInterval(keepalive);
    for (const socket of leaked) socket.destroy();
  });
  for (const address of Array.from({ length: 100 }, () => [http, listen, cluster.scheduler.listen]).flat()) {
    const socket = connectSocket(parseListenAddress(address)).on('error', () => {});
    leaked.push(socket);
    socket.write(address === http ? probe : opening);
    await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
  }
  expect(await readFile(logPath, 'utf8')).toContain('near its limit of open files');

  // The few connections from before the leak, such as that of the probe for readiness, end when they are idle. Clients get their places.
  let freedPlaces = 4;
  let late = closedAfterTest(await connect(listen, { timeoutMs: 60_000 }));
  await waitUntil('a client to be told why it is refused', () =>
    late.put('boat', 'Maud', { timeoutMs: 1_000 }).then(
      async () => {
        freedPlaces -= 1;
        if (freedPlaces < 0) throw new HopelessError('new clients are served');
        late = closedAfterTest(await connect(listen, { timeoutMs: 60_000 }));
        return false;
      },
      (error: Error) => error.message.includes('near its limit of open files'),
    ),
  );
  expect(await early.get('ship')).toBe('Fram');
  await cluster.awaitReady(0);
  const status = await new ProcessUnderTest('status', [program('flotilla'), '--scheduler', listen, 'status']).ended;
  expect(status.output.toString()).toContain(listen);

  await cluster.startAll(180_000);

  for (const socket of leaked) socket.destroy();
  await late.put('ship', 'Maud');
});
