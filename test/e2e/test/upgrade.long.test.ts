import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Coordinator, create } from '@flotilla/coordination';
import { ProcessCluster, type ProcessEnd, ProcessUnderTest } from '@flotilla/test-harness';
import { afterEach, expect, test } from 'vitest';
import { buildRelease, commandsOf, releasedCommits } from '../../compat/src/index.ts';
import { programs } from '../src/programs.ts';

// A cluster of each release is upgraded one node at a time, under load, and its scheduler last. The releases between the first and the
// latest are upgraded only with `--soak`.
const releases = releasedCommits.filter(
  (_, place) => process.env['FLOTILLA_SOAK'] !== '0' || place === 0 || place === releasedCommits.length - 1,
);

const minute = 60_000;
const recordsPerLoad = 1_000;

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
}, minute);

/** Loads files, and changes configuration under a lock. */
class Load {
  /** What was acknowledged, as `scan` shows it. */
  readonly lines: string[] = [];
  versions = 0;
  #loads = 0;
  readonly #cluster: ProcessCluster;
  readonly #coordinator: Coordinator;

  constructor(cluster: ProcessCluster, coordinator: Coordinator) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
  }

  /** Does both kinds of work again and again while `step` runs, and once more after its end. */
  async during(step: () => Promise<void>): Promise<void> {
    let isOver = false;
    const repeat = async (work: () => Promise<void>): Promise<void> => {
      while (!isOver) await work();
      await work();
    };
    const stepped = step().finally(() => {
      isOver = true;
    });
    await Promise.all([stepped, repeat(() => this.load()), repeat(() => this.configure())]);
  }

  async load(): Promise<void> {
    this.#loads += 1;
    const name = `${this.#loads}`.padStart(4, '0');
    const lines = Array.from({ length: recordsPerLoad }, (_, place) => `${place % 10}/${name}/${place}\t${place}`);
    const file = join(this.#cluster.directory, `${name}.tsv`);
    await writeFile(file, `${lines.join('\n')}\n`);
    const { code, errors } = await flotilla(this.#cluster, 'load', file, '--no-header', '--timeout-ms', '60000');
    expect({ code, errors }).toEqual({ code: 0, errors: expect.stringContaining('loaded 1,000 records') });
    this.lines.push(...lines);
  }

  async configure(): Promise<void> {
    const lock = await this.#coordinator.lock().acquire('limits', { timeoutMs: minute });
    await this.#coordinator.configCenter().set('app/limits', String(this.versions + 1));
    this.versions += 1;
    await lock.release();
  }
}

function flotilla({ schedulerAddress }: ProcessCluster, ...args: readonly string[]): Promise<ProcessEnd> {
  return new ProcessUnderTest(`flotilla ${args[0]}`, [programs.flotilla, '--scheduler', schedulerAddress, ...args])
    .ended;
}

test.for(releases)(
  'nothing acknowledged is lost while a cluster of %s is upgraded node by node',
  { timeout: 10 * minute },
  async (commit, context) => {
    const release = await buildRelease(commit);
    if (release === undefined) return context.skip(`the history of this checkout does not have ${commit}`);
    const released = commandsOf(release.packages);
    // Each process is started from what stands here at that time.
    const current = { node: released.get('flotilla-node')!, scheduler: released.get('flotilla-scheduler')! };
    const nodeOptions = ['--region-heartbeat-interval-ms', '300', '--store-heartbeat-interval-ms', '300'];
    const cluster = await ProcessCluster.start({ programs: current, nodeOptions });
    closers.push(() => cluster.close());
    const coordinator = await create({ cluster: { schedulers: [cluster.schedulerAddress] } });
    closers.push(() => coordinator.close());
    const load = new Load(cluster, coordinator);
    await Promise.all([load.load(), load.configure()]);

    const releasedFlotilla = (...args: readonly string[]) =>
      new ProcessUnderTest(`released flotilla ${args[0]}`, [
        released.get('flotilla')!,
        '--scheduler',
        cluster.schedulerAddress,
        ...args,
      ]).ended;
    const hasCollections = releasedCommits.indexOf(commit) >= releasedCommits.indexOf('35ecc5bb');
    const orders: string[] = [];
    const backup = join(cluster.directory, 'backup');
    for (const member of [0, 1, 2, 'scheduler'] as const) {
      await load.during(async () => {
        expect((await cluster.stop(member))?.code).toBe(0);
        Object.assign(current, { node: programs.node, scheduler: programs.scheduler });
        cluster.spawn(member);
        await cluster.awaitReady(member);
        await cluster.awaitReplicas();
      });
      // Nodes of the first release know nothing of backups.
      const hasOldNodes = commit === releasedCommits[0] && (member === 0 || member === 1);
      expect((await flotilla(cluster, 'status')).code).toBe(0);
      const { errors } = await flotilla(cluster, 'backup', backup);
      expect(errors).toMatch(hasOldNodes ? /of a version that cannot be backed up/ : /records, in/);
      if (hasCollections) {
        // The clients of both versions write and read a collection while the nodes are mixed.
        expect(await releasedFlotilla('put', `old/${member}`, '1', '--in', 'orders')).toMatchObject({ code: 0 });
        expect(await flotilla(cluster, 'put', `new/${member}`, '2', '--in', 'orders')).toMatchObject({ code: 0 });
        orders.push(`old/${member}\t1`, `new/${member}\t2`);
        const scans = [
          await releasedFlotilla('scan', '--in', 'orders'),
          await flotilla(cluster, 'scan', '--in', 'orders'),
        ];
        for (const { output } of scans) expect(output.toString().trim().split('\n')).toEqual(orders.sort());
      } else if (member !== 'scheduler') {
        const refused = await flotilla(cluster, 'put', 'early', '1', '--in', 'orders');
        expect(refused).toMatchObject({ code: 73, errors: expect.stringContaining('still has older nodes') });
      }
    }
    // The new scheduler learns from the nodes' next heartbeats that they serve collections.
    const putInCollection = async () => (await flotilla(cluster, 'put', 'late', '1', '--in', 'orders')).code;
    await expect.poll(putInCollection, { timeout: minute }).toBe(0);

    if (hasCollections) {
      const createIndex = async () =>
        (await flotilla(cluster, 'index', 'create', 'n', '--on', 'n', '--in', 'orders')).code;
      await expect.poll(createIndex, { timeout: minute }).toBe(0);
      // A put is a single write, and the deletion of a prefix is a transaction.
      for (const args of [
        ['put', 'old/0', '3'],
        ['delete', '--prefix', 'old/'],
      ]) {
        const { code, errors } = await releasedFlotilla(...args, '--in', 'orders');
        if (commit === '35ecc5bb') expect(errors).toContain('collection "orders" has indexes');
        else expect({ code, errors }).toMatchObject({ code: 0 });
      }
    }

    const { output } = await flotilla(cluster, 'scan');
    expect(output.toString().trim().split('\n')).toEqual(load.lines.sort());
    const limits = await coordinator.configCenter().get('app/limits');
    expect(limits?.value).toBe(String(load.versions));
  },
);
