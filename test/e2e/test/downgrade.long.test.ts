import { create } from '@flotilla/coordination';
import { ProcessCluster, waitUntil } from '@flotilla/test-harness';
import { afterEach, expect, test } from 'vitest';
import { buildPreviousRelease, commandsOf } from '../../compat/src/index.ts';
import { programs } from '../src/programs.ts';
import { bankOf, type Closer, flotilla, formatsOf, Load, minute, nodeOptions, outputOf, run } from './mixed-cluster.ts';

// The first upgraded node of a cluster leads and takes writes, and then goes back to its release.

const closers: Closer[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
}, minute);

/** Has a node lead every region, so that all reads and writes depend on its copy. */
async function leadAllAt(cluster: ProcessCluster, node: number): Promise<void> {
  await waitUntil(
    `node ${node} to lead every region`,
    async () => {
      const status = (await cluster.statuses()).find((report) => report.node === node)?.status;
      if (status === undefined) return false;
      const { regions, store } = status;
      const followed = regions.filter(({ leader }) => leader?.storeId !== store.id);
      for (const { region } of followed) {
        await flotilla(cluster, 'region', 'transfer-leader', String(region.id), String(store.id), '--wait');
      }
      return followed.length === 0;
    },
    3 * minute,
  );
}

/** Has a node lead the scheduler. No command does that, so the other leaders are restarted, and hand over as they stop. */
async function leadSchedulerAt(cluster: ProcessCluster, node: number): Promise<void> {
  for (;;) {
    const { members } = JSON.parse(await outputOf(flotilla(cluster, 'scheduler', 'members', '--json')));
    const { address } = members.find(({ role }: { role: string }) => role === 'leader');
    const leader = cluster.plans.findIndex(({ listen }) => listen === address);
    if (leader === node) return;
    await cluster.stop(leader);
    cluster.spawn(leader);
    await cluster.awaitReady(leader);
    await cluster.awaitReplicas();
  }
}

test('the first upgraded node of a cluster of 0.9 goes back with all data', {
  timeout: 10 * minute,
}, async (context) => {
  const release =
    (await buildPreviousRelease()) ?? context.skip('the history of this checkout does not have release 0.9');
  const released = commandsOf(release.packages);
  const current = { node: released.get('flotilla-node')!, scheduler: released.get('flotilla-scheduler')! };
  const cluster = await ProcessCluster.start({ programs: current, nodeOptions, scheduler: 'inside' });
  closers.push(() => cluster.close());
  const releasedFlotilla = (...args: readonly string[]) => run(released.get('flotilla')!, cluster, args);
  const schedulers = cluster.plans.map(({ listen }) => listen);
  const coordinator = await create({ cluster: { schedulers }, dialTimeoutMs: minute });
  closers.push(() => coordinator.close());
  const load = new Load(cluster, coordinator);
  const restartFirstAs = async (program: string): Promise<void> => {
    current.node = program;
    cluster.spawn(0);
    // The other nodes stay as they are, also when they are restarted.
    current.node = released.get('flotilla-node')!;
    await cluster.awaitReady(0);
    await cluster.awaitReplicas();
  };
  await outputOf(releasedFlotilla('scheduler', 'pause', 'balance-leader'));
  await Promise.all([load.load(), load.configure()]);
  for (const key of ['changed', 'deleted']) await outputOf(releasedFlotilla('put', key, '1', '--in', 'orders'));
  const bank = await bankOf(release, schedulers, closers);

  expect((await cluster.stop(0))?.code).toBe(0);
  await restartFirstAs(programs.node);
  // The earlier release is to read what this one has written to the scheduler's database too.
  await leadSchedulerAt(cluster, 0);
  await leadAllAt(cluster, 0);
  await Promise.all([load.load(), load.configure()]);
  for (const key of ['added', 'changed']) await outputOf(flotilla(cluster, 'put', key, '2', '--in', 'orders'));
  await outputOf(flotilla(cluster, 'delete', '--prefix', 'deleted', '--in', 'orders'));
  const { clusterVersion } = JSON.parse(await outputOf(flotilla(cluster, 'status', '--json')));
  expect(clusterVersion.version).toBe(9);
  const holders = clusterVersion.heldBackBy.map(({ address }: { address: string }) => address);
  const earlier = [cluster.planOf(1).listen, cluster.planOf(2).listen];
  expect(holders.sort()).toEqual(earlier.sort());

  // The earlier release also has to replay a log that this one has written.
  await bank.work(5);
  await bank.during(() => cluster.kill(0));
  expect(await formatsOf(cluster)).toEqual([6, 6, 6]);
  await restartFirstAs(released.get('flotilla-node')!);
  await leadAllAt(cluster, 0);
  await Promise.all([load.load(), load.configure(), bank.work(2)]);
  await bank.check();
  expect((await outputOf(releasedFlotilla('scan'))).split('\n')).toEqual(load.lines.sort());
  expect(await outputOf(releasedFlotilla('scan', '--in', 'orders'))).toBe('added\t2\nchanged\t2');
  expect((await coordinator.configCenter().get('app/limits'))?.value).toBe(String(load.versions));
  expect(await outputOf(releasedFlotilla('region', 'hash', '--all'))).toMatch(
    /^(\d+) of \1 regions have equal replicas$/m,
  );
  expect((await cluster.stop(0))?.code).toBe(0);
  await outputOf(releasedFlotilla('check', '--data-dir', cluster.planOf(0).dataDir));
});
