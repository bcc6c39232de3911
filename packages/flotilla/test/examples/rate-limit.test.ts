import rateLimit, { type RateLimitPluginOptions } from '@fastify/rate-limit';
import Fastify from 'fastify';
import { type Database, open } from 'flotilla';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { flotillaStore } from '../../examples/web/rate-limit.mjs';

let db: Database;
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  db = await open();
});
afterEach(async () => {
  await db.close();
  vi.useRealTimers();
});

async function serve(options: RateLimitPluginOptions) {
  const app = Fastify();
  onTestFinished(() => app.close());
  await app.register(rateLimit, { max: 2, timeWindow: 60_000, ...options });
  const limiter = app.createRateLimit({ max: 3 });
  const config = { rateLimit: false as const };
  app.get('/', async () => 'ahoy');
  app.get('/own', { config: { rateLimit: { max: 1 } } }, async () => 'ahoy');
  app.get('/count', { config }, (request) => limiter(request));
  app.get('/read', { config }, (request) => limiter(request, { increment: false }));
  app.get('/refund', { config }, (request) => limiter(request, { refund: true }));
  return app;
}

test('two servers share a limit under concurrent requests', async () => {
  const apps = [await serve({ store: flotillaStore(db), max: 10 }), await serve({ store: flotillaStore(db), max: 10 })];
  const answers = await Promise.all(apps.flatMap((app) => Array.from({ length: 25 }, () => app.inject('/'))));
  expect(answers.map(({ statusCode }) => statusCode).sort()).toEqual([...Array(10).fill(200), ...Array(40).fill(429)]);
});

test('a long key counts like any other', async () => {
  const app = await serve({ store: flotillaStore(db), max: 1, keyGenerator: () => 'k'.repeat(20_000) });
  expect([(await app.inject('/')).statusCode, (await app.inject('/')).statusCode]).toEqual([200, 429]);
});

test.each([{}, { ban: 1 }, { continueExceeding: true }, { exponentialBackoff: true }])(
  "with %j the answers are those of the plugin's own store",
  async (options) => {
    const apps = [await serve({ ...options, store: flotillaStore(db) }), await serve(options)];
    // A number is a pause in seconds.
    const steps = ['/', 10, '/', '/own', '/own', '/', 25, '/', 35, '/', '/own', 1_000, '/', '/refund', '/read'];
    for (const step of [...steps, '/count', 7, '/count', '/read', '/refund', '/refund', '/refund', 70, '/read']) {
      if (typeof step === 'number') {
        vi.setSystemTime(Date.now() + step * 1_000);
        continue;
      }
      const answers = await Promise.all(apps.map((app) => app.inject(step)));
      const [ours, theirs] = answers.map(({ statusCode, headers, body }) => ({
        statusCode,
        body,
        ...headers,
        date: '',
      }));
      expect(ours, step).toEqual(theirs);
    }
  },
);
