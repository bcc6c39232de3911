import { admissionControllerOf, demandFor } from '@flotilla/server';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { startMemoryNode } from './memory-node.ts';

test("a put that finds no room gets etcd's refusal and has no effect, while a lease is renewed", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const post = async (path: string, body: object) =>
    (await fetch(`http://${node.endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  await post('lease/grant', { ID: 7, TTL: 600 });
  const admission = admissionControllerOf(node.store)!;
  // More than all regions may have stuck, so that the work queue stays shut.
  const others = Array.from({ length: 400 }, () =>
    admission.tenantOf(admission).enter(demandFor('finishing', 1, 1_000)),
  );
  const put = post('kv/put', { key: 'YQ==', value: 'YQ==' });
  await until(() => admission.stats().workQueues.writes.waiting === 1);
  expect(await post('lease/keepalive', { ID: 7 })).toMatchObject({ result: { TTL: '600' } });
  expect(await put).toMatchObject({ code: 8, message: 'etcdserver: too many requests' });
  for (const ticket of others) ticket.end();
  expect(await post('kv/range', { key: 'YQ==' })).not.toHaveProperty('kvs');
  expect(await post('kv/put', { key: 'YQ==', value: 'YQ==' })).toHaveProperty('header');
});
