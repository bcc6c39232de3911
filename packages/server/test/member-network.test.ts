import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GrpcMemberNetwork } from '../src/scheduler/member-network.ts';

test('a connection to a member that stays silent is given up for a new one', async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const { clock } = createSystemRuntime({ logger: silentLogger });
  // A clock that is behind shortens the deadline of a delivery.
  const behind = { monotonicMs: () => clock.monotonicMs(), wallMs: () => clock.wallMs() - 2_300 };
  const network = new GrpcMemberNetwork({ clock: behind });
  onTestFinished(() => {
    network.close();
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  await vi.waitFor(
    async () => {
      expect(await network.send(address, 7, [])).toBe(false);
      expect(sockets.length).toBeGreaterThan(1);
    },
    { timeout: 10_000 },
  );
});
