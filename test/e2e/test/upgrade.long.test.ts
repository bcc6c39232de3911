import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Coordinator, create } from '@flotilla/coordination';
import { flotillapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { ProcessCluster, type ProcessEnd, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { afterEach, expect, test } from 'vitest';
import {
  buildRelease,
  commandsOf,
  isAtLeast,
  type Release,
  type ReleaseNumber,
  releaseNumbers,
  testedReleases,
} from '../../compat/src/index.ts';
import { MixedBank } from '../src/mixed-bank.ts';
import { programs } from '../src/programs.ts';

// A cluster of each release is upgraded one node at a time, under load, and its scheduler last.

const minute = 60_000;
const recordsPerLoad = 1_000;
const nodeOptions = ['--region-heartbeat-interval-ms', '300', '--store-heartbeat-interval-ms', '300'];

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

function flotilla(cluster: ProcessCluster, ...args: readonly string[]): Promise<ProcessEnd> {
  return run(programs.flotilla, cluster, args);
}

function run(program: string, { schedulerAddress }: ProcessCluster, args: readonly string[]): Promise<ProcessEnd> {
  return new ProcessUnderTest(`flotilla ${args[0]}`, [program, '--scheduler', schedulerAddress, ...args]).ended;
}

/** The output of a command that has to succeed. */
async function outputOf(ended: Promise<ProcessEnd>): Promise<string> {
  const { code, errors, output } = await ended;
  expect(code, errors).toBe(0);
  return output.toString().trim();
}

/** Programs of a release and of this version on one set of data in several regions; `undefined` for a release that lacks some of their calls. */
async function bankOf(
  number: ReleaseNumber,
  { root }: Release,
  addresses: readonly string[],
): Promise<MixedBank | undefined> {
  if (!isAtLeast(number, '0.5')) return undefined;
  const bank = await MixedBank.open(root, addresses);
  closers.push(() => bank.close());
  const operator = await OperatorClient.connect({
    endpoints: addresses,
    runtime: createSystemRuntime({ logger: silentLogger }),
  });
  closers.push(() => operator.close());
  for (const key of MixedBank.boundaries) {
    const regionAtKey = async () => (await operator.getRegionAt(key))?.region;
    const { id } = await waitUntil('a region', regionAtKey);
    await operator.order(id, { type: flotillapb.OrderType.SplitRegion, keys: [key] });
    await waitUntil('the split', async () => key.equals((await regionAtKey())?.startKey ?? Buffer.of()));
  }
  return bank;
}

/** The format that each node's directory is marked with. */
function formatsOf({ plans }: ProcessCluster): Promise<number[]> {
  return Promise.all(
    plans.map(async ({ dataDir }) => JSON.parse(await readFile(join(dataDir, 'FLOTILLA'), 'utf8')).format),
  );
}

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

test.for(testedReleases)(
  'nothing acknowledged is lost while a cluster of %s is upgraded node by node',
  { timeout: 10 * minute },
  async (number, context) => {
    const release = await buildRelease(number);
    if (release === undefined) return context.skip(`the history of this checkout does not have release ${number}`);
    const released = commandsOf(release.packages);
    // Each process is started from what stands here at that time.
    const current = { node: released.get('flotilla-node')!, scheduler: released.get('flotilla-scheduler')! };
    const cluster = await ProcessCluster.start({ programs: current, nodeOptions });
    closers.push(() => cluster.close());
    const coordinator = await create({ cluster: { schedulers: [cluster.schedulerAddress] }, dialTimeoutMs: minute });
    closers.push(() => coordinator.close());
    const load = new Load(cluster, coordinator);
    await Promise.all([load.load(), load.configure()]);
    const bank = await bankOf(number, release, [cluster.schedulerAddress]);
    const underLoad = (step: () => Promise<void>) => load.during(() => bank?.during(step) ?? step());

    const releasedFlotilla = (...args: readonly string[]) => run(released.get('flotilla')!, cluster, args);
    const hasCollections = isAtLeast(number, '0.3');
    const hasFormat5 = isAtLeast(number, '0.4');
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
      // A directory of a format before 4 is converted at once. Format 5 waits for the last node, and for the scheduler.
      if (member === 2 && !hasFormat5) expect(await formatsOf(cluster)).toEqual([4, 4, 4]);
      // Nodes of the first release know nothing of backups.
      const hasOldNodes = number === releaseNumbers[0] && (member === 0 || member === 1);
      expect((await flotilla(cluster, 'status')).code).toBe(0);
      if (member === 1) {
        const glance = async () => (await fetch(`http://${cluster.planOf(member).http}/api/glance`)).json();
        const left = expect.stringContaining(`at ${cluster.planOf(2).listen}, which runs release`);
        await expect
          .poll(glance, { timeout: minute })
          .toMatchObject({ version: { heldBackBy: expect.arrayContaining([left]) } });
      }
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
    const status = () => outputOf(flotilla(cluster, 'status'));
    await expect.poll(status, { timeout: minute }).toMatch(/^cluster version 8 \(release 0\.8\)\ntolerates/m);
    expect(await formatsOf(cluster)).toEqual([5, 5, 5]);
    const log = await readFile(cluster.planOf(0).logPath, 'utf8');
    expect(log.includes('all nodes are upgraded, and this store begins to write format 5')).toBe(!hasFormat5);
    // Only now do the programs of this version claim keys and gather reads, while those of the release go on as before.
    await bank?.work(20);
    await bank?.check();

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
        if (number === '0.3') expect(errors).toContain('collection "orders" has indexes');
        else expect({ code, errors }).toMatchObject({ code: 0 });
      }
    }

    const { output } = await flotilla(cluster, 'scan');
    expect(output.toString().trim().split('\n')).toEqual(load.lines.sort());
    const limits = await coordinator.configCenter().get('app/limits');
    expect(limits?.value).toBe(String(load.versions));

    if (number === '0.7') {
      // The way back is closed, and the attempt does no harm.
      await cluster.stop(0);
      current.node = released.get('flotilla-node')!;
      expect((await cluster.spawn(0).ended).code).not.toBe(0);
      expect(await cluster.logTail(0)).toContain('upgrade it to release 0.8 or later');
      current.node = programs.node;
      cluster.spawn(0);
      await cluster.awaitReady(0);
    }
  },
);

const waysBack = [
  ['0.3', { version: 3, format: 4 }],
  ['0.4', { version: 4, format: 5 }],
  ['0.5', { version: 5, format: 5 }],
  ['0.6', { version: 6, format: 5 }],
  ['0.7', { version: 7, format: 5 }],
] as const;

test.for(waysBack.filter(([number]) => testedReleases.includes(number)))(
  'the first upgraded node of a cluster of %s goes back with all data',
  { timeout: 10 * minute },
  async ([number, { format, version }], context) => {
    const release = await buildRelease(number);
    if (release === undefined) return context.skip(`the history of this checkout does not have release ${number}`);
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
    const bank = await bankOf(number, release, schedulers);

    expect((await cluster.stop(0))?.code).toBe(0);
    await restartFirstAs(programs.node);
    const createIndex = () => flotilla(cluster, 'index', 'create', 'n', '--on', 'n', '--in', 'orders');
    if (number === '0.3') {
      const { code, errors } = await createIndex();
      expect({ code, errors }).toEqual({ code: 73, errors: expect.stringContaining('still has older nodes') });
      expect(errors).not.toContain(cluster.planOf(0).listen);
    }
    // The earlier release is to read what this one has written to the scheduler's database too.
    await leadSchedulerAt(cluster, 0);
    await leadAllAt(cluster, 0);
    await Promise.all([load.load(), load.configure()]);
    for (const key of ['added', 'changed']) await outputOf(flotilla(cluster, 'put', key, '2', '--in', 'orders'));
    await outputOf(flotilla(cluster, 'delete', '--prefix', 'deleted', '--in', 'orders'));
    const { clusterVersion } = JSON.parse(await outputOf(flotilla(cluster, 'status', '--json')));
    expect(clusterVersion.version).toBe(version);
    const holders = clusterVersion.heldBackBy.map(({ address }: { address: string }) => address);
    const earlier = [cluster.planOf(1).listen, cluster.planOf(2).listen];
    expect(holders.sort()).toEqual(earlier.sort());
    if (number === '0.3') {
      const [, named = ''] = (await createIndex()).errors.split('still has older nodes: ');
      expect(cluster.plans.map(({ listen }) => named.includes(listen))).toEqual([false, true, true]);
    }

    // The earlier release also has to replay a log that this one has written.
    await bank?.work(5);
    const kill = () => cluster.kill(0);
    await (bank?.during(kill) ?? kill());
    expect(await formatsOf(cluster)).toEqual([format, format, format]);
    await restartFirstAs(released.get('flotilla-node')!);
    await leadAllAt(cluster, 0);
    await Promise.all([load.load(), load.configure(), bank?.work(2)]);
    await bank?.check();
    expect((await outputOf(releasedFlotilla('scan'))).split('\n')).toEqual(load.lines.sort());
    expect(await outputOf(releasedFlotilla('scan', '--in', 'orders'))).toBe('added\t2\nchanged\t2');
    expect((await coordinator.configCenter().get('app/limits'))?.value).toBe(String(load.versions));
    expect(await outputOf(releasedFlotilla('region', 'hash', '--all'))).toMatch(
      /^(\d+) of \1 regions have equal replicas$/m,
    );
    expect((await cluster.stop(0))?.code).toBe(0);
    await outputOf(releasedFlotilla('check', '--data-dir', cluster.planOf(0).dataDir));
  },
);
