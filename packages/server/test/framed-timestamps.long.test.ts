import { MemoryEngine } from '@flotilla/engine';
import { schedulerpb } from '@flotilla/protocol';
import { RequestError, type RequestErrorCode } from '@flotilla/rpc';
import type { UnaryServiceMethod } from '@flotilla/rpc/server';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { SchedulerCore, testSchedulerConfig } from '@flotilla/scheduler';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { expect, onTestFinished, test } from 'vitest';
import { testGrpcSchedulerClientConfig } from '../../scheduler-client/test/test-config.ts';
import { startGrpcServer } from '../src/grpc-server.ts';
import { createSchedulerService } from '../src/scheduler/scheduler-service.ts';
import { testServerConfig } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });

/** A scheduler and its client. `frames.fault` decides what becomes of calls of `AllocTimestamps`. */
async function start() {
  const core = await SchedulerCore.open({ engine: new MemoryEngine(), runtime, config: testSchedulerConfig });
  const context = { logger: silentLogger, maxRequestBytes: 65_536, nowMs: () => 0, observe: () => {} };
  const service = createSchedulerService({ core, context, member: { name: 'one', clientUrls: [] } });
  const frames: { calls: number; fault?: RequestErrorCode | 'silence' | undefined; isOnce?: boolean } = { calls: 0 };
  const { path } = schedulerpb.Scheduler.allocTimestamps;
  const served = service.methods.find(({ method }) => method.path === path) as UnaryServiceMethod;
  const answer: UnaryServiceMethod['answer'] = async (request, call) => {
    frames.calls += 1;
    const { fault } = frames;
    if (frames.isOnce) frames.fault = undefined;
    if (fault === undefined) return served.answer(request, call);
    if (fault === 'silence') return new Promise(() => {});
    throw new RequestError(fault, 'a fault');
  };
  const services = [{ ...service, methods: [...service.methods, { ...served, answer }] }];
  const server = await startGrpcServer({ services, listen: '127.0.0.1:0', config: testServerConfig, runtime });
  const endpoints = [`127.0.0.1:${server.address.port}`];
  const client = await GrpcSchedulerClient.connect({ endpoints, runtime, config: testGrpcSchedulerClientConfig });
  onTestFinished(async () => {
    await client.close();
    await server.close();
    await core.close();
  });
  let last = 0n;
  const next = async (): Promise<void> => {
    const { logical, physical } = await client.allocateTimestamps(3);
    const timestamp = (BigInt(physical) << 18n) + BigInt(logical);
    expect(timestamp - last).toBeGreaterThanOrEqual(3n);
    last = timestamp;
  };
  const askUntil = async (calls: number): Promise<void> => {
    while (frames.calls < calls) await next();
  };
  return { askUntil, client, frames, next };
}

test.each(['unavailable', 'silence'] as const)(
  'timestamps rise over frames, and past a fault there: %s',
  async (fault) => {
    const { askUntil, frames, next } = await start();
    await askUntil(10);
    Object.assign(frames, { fault, isOnce: true });
    await next();
    expect(frames.calls).toBe(12);
    await askUntil(20);
  },
);

test('a call over frames ends when its caller gives up, or the client is closed', async () => {
  const { askUntil, client, frames } = await start();
  await askUntil(10);
  frames.fault = 'silence';
  const closed = client.allocateTimestamps(1).catch((error: unknown) => error);
  await expect(client.allocateTimestamps(1, AbortSignal.timeout(5))).rejects.toMatchObject({ code: 'cancelled' });
  await client.close();
  expect(await closed).toMatchObject({ code: 'closed' });
});
