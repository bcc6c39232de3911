import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { create } from '@flotilla/coordination';
import { ProcessCluster } from '@flotilla/test-harness';
import { afterEach, expect, test } from 'vitest';
import { buildPreviousRelease, commandsOf } from '../../compat/src/index.ts';
import { programs } from '../src/programs.ts';
import { bankOf, type Closer, flotilla, formatsOf, Load, minute, nodeOptions, outputOf, run } from './mixed-cluster.ts';

// A cluster of the previous release is upgraded one node at a time, under load, and its scheduler last.

const closers: Closer[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
}, minute);

test('nothing acknowledged is lost while a cluster of 0.9 is upgraded node by node', {
  timeout: 10 * minute,
}, async (context) => {
  const release =
    (await buildPreviousRelease()) ?? context.skip('the history of this checkout does not have release 0.9');
  const released = commandsOf(release.packages);
  // Each process is started from what stands here at that time.
  const current = { node: released.get('flotilla-node')!, scheduler: released.get('flotilla-scheduler')! };
  const cluster = await ProcessCluster.start({ programs: current, nodeOptions });
  closers.push(() => cluster.close());
  const coordinator = await create({ cluster: { schedulers: [cluster.schedulerAddress] }, dialTimeoutMs: minute });
  closers.push(() => coordinator.close());
  const load = new Load(cluster, coordinator);
  await Promise.all([load.load(), load.configure()]);
  const bank = await bankOf(release, [cluster.schedulerAddress], closers);
  const underLoad = (step: () => Promise<void>) => load.during(() => bank.during(step));

  const releasedFlotilla = (...args: readonly string[]) => run(released.get('flotilla')!, cluster, args);
  const orders: string[] = [];
  const backup = join(cluster.directory, 'backup');
  for (const member of [0, 1, 2, 'scheduler'] as const) {
    await underLoad(async () => {
      expect((await cluster.stop(member))?.code).toBe(0);
      Object.assign(current, { node: programs.node, scheduler: programs.scheduler });
      cluster.spawn(member);
      await cluster.awaitReady(member);
      await cluster.awaitReplicas();
    });
    if (member === 0 || member === 1) expect(await formatsOf(cluster)).toEqual([6, 6, 6]);
    expect((await flotilla(cluster, 'status')).code).toBe(0);
    if (member === 1) {
      const glance = async () => (await fetch(`http://${cluster.planOf(member).http}/api/glance`)).json();
      const left = expect.stringContaining(`at ${cluster.planOf(2).listen}, which runs release`);
      await expect
        .poll(glance, { timeout: minute })
        .toMatchObject({ version: { heldBackBy: expect.arrayContaining([left]) } });
    }
    const { errors } = await flotilla(cluster, 'backup', backup);
    expect(errors).toMatch(/records, in/);
    // The clients of both versions write and read a collection while the nodes are mixed.
    expect(await releasedFlotilla('put', `old/${member}`, '1', '--in', 'orders')).toMatchObject({ code: 0 });
    expect(await flotilla(cluster, 'put', `new/${member}`, '2', '--in', 'orders')).toMatchObject({ code: 0 });
    orders.push(`old/${member}\t1`, `new/${member}\t2`);
    const scans = [await releasedFlotilla('scan', '--in', 'orders'), await flotilla(cluster, 'scan', '--in', 'orders')];
    for (const { output } of scans) expect(output.toString().trim().split('\n')).toEqual(orders.sort());
  }
  const status = () => outputOf(flotilla(cluster, 'status'));
  await expect.poll(status, { timeout: minute }).toMatch(/^cluster version 10 \(release 0\.10\)\ntolerates/m);
  expect(await formatsOf(cluster)).toEqual([7, 7, 7]);
  const log = await readFile(cluster.planOf(0).logPath, 'utf8');
  expect(log).toContain('all nodes are upgraded, and this store begins to write format 7');
  await bank.work(20);
  await bank.check();

  await outputOf(flotilla(cluster, 'index', 'create', 'n', '--on', 'n', '--in', 'orders'));
  // A put is a single write, and the deletion of a prefix is a transaction.
  await outputOf(releasedFlotilla('put', 'old/0', '3', '--in', 'orders'));
  await outputOf(releasedFlotilla('delete', '--prefix', 'old/', '--in', 'orders'));

  const { output } = await flotilla(cluster, 'scan');
  expect(output.toString().trim().split('\n')).toEqual(load.lines.sort());
  const limits = await coordinator.configCenter().get('app/limits');
  expect(limits?.value).toBe(String(load.versions));

  // The way back is closed, and the attempt does no harm.
  await cluster.stop(0);
  current.node = released.get('flotilla-node')!;
  expect((await cluster.spawn(0).ended).code).not.toBe(0);
  expect(await cluster.logTail(0)).toContain('is of format 7; this version reads format 6');
  current.node = programs.node;
  cluster.spawn(0);
  await cluster.awaitReady(0);
});
