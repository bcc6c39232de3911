import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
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
])('a user who may only monitor asks for %s: %i', async (url, status) => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  // None of these requests may reach the cluster.
  const console = createConsole({ cluster: () => ({}) as ConsoleCluster, hostNames: [], isEditable: true, runtime });
  onTestFinished(() => console.close());
  const app = Fastify();
  console.addRoutes(app, (_request, { type }) => (type === 'monitor' ? undefined : 'not granted'));
  expect((await app.inject({ url, headers: { host: '127.0.0.1' } })).statusCode).toBe(status);
});
