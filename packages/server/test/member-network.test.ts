import { type AddressInfo, createServer, type Socket } from 'node:net';
import { flotillapb } from '@flotilla/protocol';
import { serveClientStream, serveUnary } from '@flotilla/rpc/server';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../test-harness/test/until.ts';
import { defaultServerConfig, startGrpcServer } from '../src/index.ts';
import { GrpcMemberNetwork } from '../src/scheduler/member-network.ts';

test('a connection to a member that stays silent outlasts its deliveries, and is given up for a new one after 20 s', async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const { clock, timers } = createSystemRuntime({ logger: silentLogger });
  // Deliveries give up soon, and the test ends the time of the handshakes.
  const handshakes: (() => void)[] = [];
  const after = (delayMs: number, callback: () => void) => {
    if (delayMs < 19_000) return timers.after(delayMs / 10, callback);
    handshakes.push(callback);
    return { cancel() {} };
  };
  const network = new GrpcMemberNetwork({ clock, timers: { ...timers, after } });
  onTestFinished(() => {
    network.close();
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const fail = async () => expect(await network.send(address, 7, [])).toBe(false);
  let before = 0;
  await eventually(async () => {
    before = sockets.length;
    for (let delivery = 0; delivery < 3; delivery += 1) await fail();
    expect([before > 0, sockets.length]).toEqual([true, before]);
  });
  for (const end of handshakes) end();
  await eventually(async () => {
    await fail();
    expect(sockets.length).toBeGreaterThan(before);
  });
});

test('each small delivery reaches a member once, as a single call', async () => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const context = { logger: silentLogger, maxRequestBytes: 1_024, nowMs: () => 0, observe() {} };
  const { deliver, deliverWhole } = flotillapb.Members;
  const ways: string[] = [];
  const inPieces = serveClientStream(deliver, context, async ({ requests }) => {
    for await (const _piece of requests) ways.push('stream');
    return {};
  });
  const whole = serveUnary(deliverWhole, context, async () => {
    ways.push('whole');
    return {};
  });
  const service = { methods: [inPieces, whole] };
  const config = defaultServerConfig;
  const server = await startGrpcServer({ services: [service], listen: '127.0.0.1:0', config, runtime });
  onTestFinished(async () => void (await server.close()));
  const network = new GrpcMemberNetwork(runtime);
  onTestFinished(() => network.close());
  const send = () => network.send(`127.0.0.1:${server.address.port}`, 7, []);
  expect([await send(), await send(), await send()]).toEqual([true, true, true]);
  expect(ways).toEqual(['whole', 'whole', 'whole']);
  await server.close();
  expect(await send()).toBe(false);
});
