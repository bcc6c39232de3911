import { schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { resolveGrpcSchedulerClientConfig } from '../src/remote/grpc-client-config.ts';
import { learnClusterId } from '../src/remote/learn-cluster-id.ts';
import type { CallOptions, SchedulerConnection } from '../src/remote/scheduler-connection.ts';
import { SchedulerError } from '../src/scheduler-error.ts';

const roundTripMs = 100;

/** Connects to addresses that serve these clusters, a round trip away; `undefined` stands for one that is silent. */
async function connectTo(clusterIds: readonly (number | undefined)[]) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('client');
  const endpoints = clusterIds.map((_, at) => `node-${at}:1`);
  const ask = async (address: string, signal?: AbortSignal) => {
    const clusterId = clusterIds[endpoints.indexOf(address)];
    await runtime.timers.sleep(clusterId === undefined ? 60_000 : roundTripMs, signal).catch(() => {});
    if (clusterId === undefined) return undefined;
    return schedulerpb.GetMembersResponse.create({ header: schedulerpb.ResponseHeader.create({ clusterId }) });
  };
  const [endpoint = ''] = endpoints;
  const connection = {
    endpoint,
    endpoints,
    call: () => ask(endpoint),
    askMembers: ask,
    learn() {},
    followMembers() {},
  };
  const config = resolveGrpcSchedulerClientConfig({});
  const outcome = learnClusterId(connection as unknown as SchedulerConnection, runtime, config, undefined, true)
    .catch((error: { readonly code: string }) => error.code)
    .then((result) => ({ result, atMs: world.nowMs }));
  await world.runUntilIdle();
  return outcome;
}

test('all given addresses are asked for their cluster in one round trip', async () => {
  expect(await connectTo([7, 7, 7])).toEqual({ result: 7, atMs: roundTripMs });
  expect(await connectTo([7, 7, 8])).toEqual({ result: 'clusterIdMismatch', atMs: roundTripMs });
});

test('a silent address delays the start by half a second', async () => {
  expect(await connectTo([7, undefined])).toEqual({ result: 7, atMs: roundTripMs + 500 });
});

test('connecting ends at its timeout, also in the middle of an attempt or of a pause', async () => {
  for (const attemptMs of [3_000, 100]) {
    const world = new SimulatedWorld(1);
    const runtime = world.createRuntime('client');
    const connection = {
      endpoint: 'node:1',
      endpoints: ['node:1'],
      async call(_method: unknown, _request: unknown, { signal }: CallOptions) {
        await runtime.timers.sleep(attemptMs, signal);
        throw new SchedulerError('unavailable', 'the call has timed out');
      },
      pause: (_failures: number, signal: AbortSignal) => runtime.timers.sleep(900, signal),
    };
    const config = resolveGrpcSchedulerClientConfig({ connectTimeoutMs: 4_500 });
    const outcome = learnClusterId(
      connection as unknown as SchedulerConnection,
      runtime,
      config,
      undefined,
      true,
    ).catch(({ code, message }: SchedulerError) => ({ code, message, atMs: world.nowMs }));
    await world.runUntilIdle();
    expect(await outcome).toEqual({ code: 'unavailable', message: 'the call has timed out', atMs: 4_500 });
  }
});
