import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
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
