import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createSystemRuntime, SimulatedWorld, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdEndpoint } from '../../src/etcd/etcd-endpoint.ts';
import { etcdSettings } from '../../src/etcd/etcd-options.ts';

test('closing an endpoint ends its unanswered TLS handshake, and the next endpoint can use the same settings', async () => {
  const silent = createServer();
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void silent.close());
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const settings = etcdSettings({ endpoints: [address], tls: { serverName: 'etcd.test' } });
  for (let round = 0; round < 2; round += 1) {
    const endpoint = new EtcdEndpoint(address, settings, createSystemRuntime({ logger: silentLogger }));
    const connecting = endpoint.connect(600_000, new AbortController().signal);
    const [socket] = await once(silent, 'connection');
    await once(socket, 'data');
    endpoint.close();
    await Promise.all([once(socket, 'close'), expect(connecting).rejects.toThrow('is closed')]);
  }
});

test('a busy server keeps its connection for 20 s of handshakes, however many calls give up meanwhile', async () => {
  const busy = createServer();
  await once(busy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void busy.close());
  const address = `127.0.0.1:${(busy.address() as AddressInfo).port}`;
  const world = new SimulatedWorld(1);
  const settings = etcdSettings({ endpoints: [address], tls: { serverName: 'etcd.test' } });
  const endpoint = new EtcdEndpoint(address, settings, world.createRuntime('client'));
  onTestFinished(() => endpoint.close());
  const dial = () => endpoint.connect(3_000, new AbortController().signal).catch((error: Error) => error.message);
  let dialing = dial();
  const [socket] = await once(busy, 'connection');
  await once(socket, 'data');
  const closedAtMs = once(socket, 'close').then(() => world.nowMs);
  for (let calls = 1; calls <= 6; calls += 1) {
    await world.advance(3_000);
    expect(await dialing).toContain('did not accept the connection within 3000 ms');
    dialing = dial();
  }
  await world.advance(2_000);
  expect(await dialing).toContain('cannot be reached');
  expect(await closedAtMs).toBe(20_000);
});

test('a path in the place of a certificate is refused at once', () => {
  expect(() => etcdSettings({ endpoints: ['127.0.0.1:1'], tls: { ca: 'ca.pem' } })).toThrow(
    'tls.ca: expected PEM text',
  );
});
