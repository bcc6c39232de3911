import { readFile } from 'node:fs/promises';
import type { Clock, Logger } from '@flotilla/runtime';
import fastify from 'fastify';
import type { DiscoveryNode } from '../node/discovery-node.ts';
import { createDiscoveryMetrics } from './discovery-metrics.ts';
import type { OtherRequests } from './discovery-server.ts';
import { overviewOf } from './overview.ts';

const pageFiles = [
  { path: '/', file: 'index.html', type: 'text/html; charset=utf-8' },
  { path: '/page/registry.css', file: 'registry.css', type: 'text/css; charset=utf-8' },
  { path: '/page/registry.js', file: 'registry.js', type: 'text/javascript; charset=utf-8' },
];

/** Nothing but the page's own files runs in it, and no other site shows it in a frame. */
const pageHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-cache',
};

/** The data sources of the site. */
export interface SiteOptions {
  /** The node; undefined while it is being made. */
  readonly node: () => DiscoveryNode | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Creates the endpoints outside the protocol: a page that shows the registry, `/livez`, `/readyz`, `/metrics` and `/status`. */
export async function createSite(options: SiteOptions): Promise<OtherRequests> {
  const { logger } = options;
  const app = fastify({ logger: false, bodyLimit: 1_024 });
  const registry = createDiscoveryMetrics(() => options.node()?.status(), logger);
  app.get('/livez', async (_request, reply) => reply.type('text/plain').send('ok\n'));
  app.get('/readyz', async (_request, reply) => {
    const isReady = options.node()?.status().isReadable === true;
    const reasons = isReady ? [] : ['the peers have not been read yet'];
    return reply.code(isReady ? 200 : 503).send({ ready: isReady, reasons });
  });
  app.get('/metrics', async (_request, reply) => reply.type(registry.contentType).send(await registry.metrics()));
  app.get('/overview', async (request, reply) => {
    const node = options.node();
    const { search = '', env = '', appid = '' } = request.query as Readonly<Record<string, string | undefined>>;
    if (node === undefined) return reply.code(503).send({ error: 'the node is starting' });
    return overviewOf(node, options.clock.monotonicMs(), {
      search: String(search),
      env: String(env),
      appid: String(appid),
    });
  });
  for (const { path, file, type } of pageFiles) {
    const content = await readFile(new URL(`../../page/${file}`, import.meta.url));
    app.get(path, async (_request, reply) => reply.headers(pageHeaders).type(type).send(content));
  }
  app.get('/status', async () => options.node()?.status() ?? {});
  app.setErrorHandler(async (error: Error & { readonly statusCode?: number }, request, reply) => {
    const statusCode = error.statusCode ?? 500;
    if (statusCode >= 500) logger.error('an HTTP request failed', { url: request.url.split('?', 1)[0], error });
    return reply.code(statusCode).send({ error: statusCode >= 500 ? 'internal error' : error.message });
  });
  await app.ready();
  return (request, response) => app.routing(request, response);
}
