import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/transaction';
import Fastify from 'fastify';
import { expect, onTestFinished, test } from 'vitest';
import type { ConsoleCluster } from '../src/cluster/cluster-access.ts';
import { createConsole } from '../src/console.ts';

test.each([
  ['/api/playground', 200],
  ['/api/data', 403],
  ['/api/d%61ta', 403],
  ['/api/data/v%61lue?key=YQ==', 403],
  ['/api/data/region?key=YQ==', 403],
  ['/%61pi/config/history?key=a', 403],
  ['/%61pi/coordination', 403],
  ['/api/region:12', 403],
  ['/api/regions/search?text=a', 403],
])('a user who may only monitor asks for %s: %i', async (url, status) => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  // None of these requests may reach the cluster.
  const console = createConsole({ cluster: () => ({}) as ConsoleCluster, hostNames: [], isEditable: true, runtime });
  onTestFinished(() => console.close());
  const app = Fastify();
  console.addRoutes(app, (_request, { type }) => (type === 'monitor' ? undefined : 'not granted'));
  expect((await app.inject({ url, headers: { host: '127.0.0.1' } })).statusCode).toBe(status);
});

test('shows a bound in a collection only to those who may read all collections', async () => {
  const startKey = clusterKeyOf(Buffer.concat([collectionPrefix('patients'), Buffer.from('ada')]));
  const hex = Buffer.from(startKey).toString('hex');
  const operator = flotillapb.OperatorInfo.create({
    status: schedulerpb.OperatorStatus.RUNNING,
    description: `split at rship, 0x${hex}`,
  });
  const operators = {
    getRegion: async () =>
      flotillapb.RegionInfo.create({ region: metapb.Region.create({ id: 2, startKey }), operator }),
    explain: async () => ({ history: [], considerations: [] }),
    close: async () => {},
  };
  const cluster = { connectOperators: async () => operators } as unknown as ConsoleCluster;
  const runtime = createSystemRuntime({ logger: silentLogger });
  const console = createConsole({ cluster: () => cluster, hostNames: [], isEditable: true, runtime });
  const app = Fastify({ forceCloseConnections: true });
  onTestFinished(async () => {
    await app.close();
    await console.close();
  });
  console.addRoutes(app, ({ headers }, demand) => {
    const isOfCollections = demand.type === 'keys' && demand.area === 'collections';
    return isOfCollections && headers['from'] !== 'admin' ? 'not granted' : undefined;
  });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  // Each stream stays open, so that both users watch the topic at the same time.
  const read = async (path: string, from: string): Promise<unknown> => {
    const response = await fetch(`${url}/api/${path}`, { headers: { from } });
    if (!path.startsWith('live')) return response.json();
    const reader = (response.body as ReadableStream<Uint8Array>).getReader();
    for (let text = ''; ; text += Buffer.from((await reader.read()).value ?? []).toString()) {
      const data = /event: region:2\ndata: (.*)\n/.exec(text)?.[1];
      if (data !== undefined) return JSON.parse(data);
    }
  };
  for (const path of ['region:2', 'live?topic=region:2']) {
    expect(await read(path, 'admin')).toMatchObject({
      startKey: hex,
      row: { keys: 'collections: from patients/ada', work: 'split at ship, collections: patients/ada' },
    });
    expect(await read(path, 'monitor')).toMatchObject({
      startKey: 'hidden',
      row: { keys: 'collections', work: 'split at ship, hidden' },
    });
  }
});
