import { machineRange, prefixRange } from '@flotilla/coordination';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { TestNode } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { connectProcess, coordinationLeader, startCoordinationCluster } from './coordination-cluster.ts';

const { Answer, Query, Subscription } = coordinationpb;
const { key, end } = prefixRange(Buffer.from('key/'));

/** The revision and the number of keys that a node's own replica has. */
async function stateOn(node: TestNode): Promise<string | undefined> {
  const query = Query.encode(
    Query.create({ range: etcdserverpb.RangeRequest.create({ key, rangeEnd: end, countOnly: true }) }),
  );
  const outcome = node.store!.subscribe(machineRange.start, Subscription.encode(Subscription.create({ query })));
  if (outcome.type === 'refused') return undefined;
  const { range } = Answer.decode((await outcome.subscription.next())!);
  return `${range?.count} at ${range?.header?.revision}`;
}

test('a replica that crashes between the steps of a large delete applies all of it after its start', async () => {
  await using cluster = await startCoordinationCluster(3);
  const { backend } = connectProcess(cluster, 'client');
  for (let round = 0; round < 20; round += 1) {
    await cluster.run(
      Promise.all(
        Array.from({ length: 100 }, (_, index) =>
          backend.put({ key: Buffer.from(`key/${round}/${index}`), value: key }),
        ),
      ),
    );
  }
  const victim = cluster.nodes.find((node) => node !== coordinationLeader(cluster).node)!;
  const { kvEngine } = victim;
  const makeBatch = kvEngine.batch.bind(kvEngine);
  let writtenAtCrash = 0;
  // The store prepares its batch between two steps.
  kvEngine.batch = () => {
    const batch = makeBatch();
    batch.prepare = () => {
      writtenAtCrash = batch.count;
      cluster.crash(victim);
    };
    return batch;
  };
  await cluster.run(backend.put({ key: Buffer.from('other'), value: key }));
  await cluster.sleep(500);
  expect(await cluster.run(backend.delete({ key, end }))).toMatchObject({ deleted: 2_000 });
  await cluster.until('the follower crashes', () => writtenAtCrash > 0);
  expect(writtenAtCrash).toBeLessThan(1_000);
  await cluster.restart(victim);
  await cluster.sleep(5_000);
  expect(await Promise.all(cluster.nodes.map(stateOn))).toEqual(Array(3).fill('0 at 2003'));
  await backend.close();
});
