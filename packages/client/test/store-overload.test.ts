import { setTimeout as sleep } from 'node:timers/promises';
import { errorpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { bytes, startTestCluster } from './test-client.ts';

const overloaded = (retryAfterMs: number) =>
  ({
    type: 'refuse',
    error: { serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'overloaded', retryAfterMs }) },
  }) as const;
const refusal = { code: 'unavailable', reason: 'overloaded', isRetryable: true };

test('a write that a store refuses for overload is sent again, after the time that the store names', async () => {
  const { client, cluster } = await startTestCluster();
  const arrivalsMs: number[] = [];
  cluster.misbehave = () => (arrivalsMs.push(performance.now()) === 1 ? overloaded(100) : undefined);
  await client.put(bytes('a'), bytes('1'));
  expect(arrivalsMs[1]! - arrivalsMs[0]!).toBeGreaterThan(99);
});

test.each([
  ['its time is too short', {}, 60_000],
  ['maxWaitMs forbids the wait', { maxWaitMs: 50 }, 100],
])('a refusal ends the call at once if %s', async (_, config, retryAfterMs) => {
  const { client, cluster } = await startTestCluster(config);
  cluster.misbehave = () => overloaded(retryAfterMs);
  await expect(client.put(bytes('a'), bytes('1'))).rejects.toMatchObject({ ...refusal, retryAfterMs });
  expect(cluster.arrivals).toEqual(['1:put']);
});

test('retries end with their budget, long before the time of the calls does', async () => {
  const { client, cluster } = await startTestCluster({ callsAtOnce: 4, requestTimeoutMs: 3_600_000 });
  cluster.misbehave = () => overloaded(1);
  const puts = Array.from({ length: 20 }, (_, n) => client.put(bytes(`${n}`), bytes('1')).catch((error) => error));
  for (const error of await Promise.all(puts)) expect(error).toMatchObject(refusal);
  expect(cluster.data.size).toBe(0);
});

test('a write whose outcome is unknown is repeated beyond the budget of retries', async () => {
  const { client, cluster } = await startTestCluster({ callsAtOnce: 1, retryUnknownWrites: true, maxAttempts: 100 });
  const unknown = { type: 'refuse', error: { outcomeUnknown: { reason: 'the leader has changed' } } } as const;
  const answers = [unknown, ...Array.from({ length: 20 }, () => overloaded(1))];
  cluster.misbehave = () => answers.shift();
  await client.put(bytes('a'), bytes('1'));
  expect(cluster.data.size).toBe(1);
});

test('a late request is not sent again while the scheduler names the same leader', async () => {
  const { client, cluster } = await startTestCluster({ attemptTimeoutMs: 20, requestTimeoutMs: 60_000 });
  cluster.misbehave = (storeId) => (storeId === 1 ? { type: 'hang' } : undefined);
  const read = client.get(bytes('a'));
  await until(() => cluster.lookups.filter((what) => what === 'regions').length >= 3);
  await sleep(20);
  expect(cluster.arrivals).toEqual(['1:get']);
  cluster.moveLeader(1, 2);
  await read;
  expect(cluster.arrivals).toEqual(['1:get', '2:get']);
});
