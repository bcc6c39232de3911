import { flotillapb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { SimulatedArchive } from '../src/archive/simulated-archive.ts';

/** Three nodes in virtual time, whose archive has been started. */
async function archived() {
  const cluster = await TestCluster.start(3, { seed: 1 });
  onTestFinished(() => cluster.close());
  const archive = new SimulatedArchive(cluster, {});
  const client = cluster.createTransactionClient('writer');
  await cluster.sleep(500);
  const order = flotillapb.StartArchiveRequest.create({ url: archive.target.url, keepMs: 86_400_000 });
  await cluster.run(
    archive.order('start', (supervisor) => supervisor.startArchive(order)),
    120_000,
  );
  await cluster.sleep(2_000);
  const writeFor = async (seconds: number): Promise<void> => {
    for (let count = 0; count < seconds; count += 1) {
      await cluster.run(client.transaction(async (transaction) => transaction.put('key', Buffer.from(`${count}`))));
      await cluster.sleep(1_000);
    }
  };
  const expectWrittenElsewhere = (storeId: number): void => {
    expect(archive.status?.storeId).not.toBe(storeId);
    expect(archive.status?.problem).toBe('');
    expect(archive.status?.lagMs).toBeLessThan(2_000);
  };
  return { archive, cluster, expectWrittenElsewhere, writeFor, writerId: archive.status?.storeId as number };
}

test.each(['refused', 'hanging', 'empty'] as const)(
  'a writer whose target alone is %s hands over within ten seconds, also when it is given the region back',
  async (cut) => {
    const { archive, cluster, expectWrittenElsewhere, writeFor, writerId } = await archived();
    archive.cuts.set(writerId, cut);
    await writeFor(10);
    expectWrittenElsewhere(writerId);
    await cluster.orders.transferLeader(cluster.region.id, cluster.nodeOf(writerId)!);
    await writeFor(10);
    expectWrittenElsewhere(writerId);
    expect(archive.handovers).toHaveLength(2);
    expect([...archive.target.files.keys()].filter((name) => name.includes('probe'))).toEqual([]);
  },
);

test('an outage moves no leader, and neither does its end', async () => {
  const { archive, cluster, writeFor } = await archived();
  for (let round = 0; round < 8; round += 1) {
    archive.state = 'down';
    await writeFor(5);
    await cluster.sleep(130 * round);
    archive.state = 'well';
    await writeFor(3);
  }
  expect(archive.handovers).toEqual([]);
});

test.each([
  ['nothing', /./],
  ['a probe', /^changes/],
])('a full target with room for %s moves no leader', async (_, refused) => {
  const { archive, writeFor } = await archived();
  const { target } = archive;
  const { around } = target;
  target.around = (call, effect) =>
    call.kind === 'create' && refused.test(call.name) ? Promise.reject(target.outage()) : around(call, effect);
  await writeFor(30);
  expect(archive.status?.lagMs).toBeGreaterThan(25_000);
  expect(archive.handovers).toEqual([]);
});
