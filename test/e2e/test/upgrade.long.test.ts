import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Coordinator, create } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { ProcessCluster, type ProcessEnd, ProcessUnderTest } from '@flotilla/test-harness';
import { afterEach, expect, test } from 'vitest';
import { buildRelease, commandsOf, releasedCommits } from '../../compat/src/index.ts';
import { programs } from '../src/programs.ts';

// A cluster of each release is upgraded one node at a time, under load, and its scheduler last. `npm test` takes more than the first
// release only with `--soak`.

const { timers } = createSystemRuntime({ logger: silentLogger });
const minute = 60_000;
const recordsPerLoad = 1_000;

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
}, minute);

/** Loads files and changes configuration under a lock until it is told to end. */
class Load {
  /** What was acknowledged, as `scan` shows it. */
  readonly lines: string[] = [];
  versions = 0;
  #loads = 0;
  #isOver = false;
  readonly #cluster: ProcessCluster;
  readonly #coordinator: Coordinator;
  readonly #running: readonly Promise<void>[];

  constructor(cluster: ProcessCluster, coordinator: Coordinator) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
    this.#running = [this.#load(), this.#load(), this.#configure()];
    // Told to whoever ends the load.
    for (const one of this.#running) one.catch(() => {});
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
  }

  /** Resolves when more has been acknowledged of everything that was begun after the call. */
  async goOn(): Promise<void> {
    const wanted = { lines: this.lines.length + 3 * recordsPerLoad, versions: this.versions + 2 };
    const isDone = async () => {
      while (this.lines.length < wanted.lines || this.versions < wanted.versions) await timers.sleep(50);
    };
    await Promise.race([isDone(), Promise.all(this.#running)]);
  }

  async #load(): Promise<void> {
    while (!this.#isOver) {
      this.#loads += 1;
      const name = `${this.#loads}`.padStart(4, '0');
      const lines = Array.from({ length: recordsPerLoad }, (_, place) => `${place % 10}/${name}/${place}\t${place}`);
      const file = join(this.#cluster.directory, `${name}.tsv`);
      await writeFile(file, `${lines.join('\n')}\n`);
      const { code, errors } = await flotilla(this.#cluster, 'load', file, '--no-header', '--timeout-ms', '60000');
      expect({ code, errors }).toEqual({ code: 0, errors: expect.stringContaining('loaded 1,000 records') });
      this.lines.push(...lines);
    }
  }

  async #configure(): Promise<void> {
    while (!this.#isOver) {
      const lock = await this.#coordinator.lock().acquire('limits', { timeoutMs: minute });
      await this.#coordinator.configCenter().set('app/limits', String(this.versions + 1));
      this.versions += 1;
      await lock.release();
    }
  }
}

function flotilla({ schedulerAddress }: ProcessCluster, ...args: readonly string[]): Promise<ProcessEnd> {
  return new ProcessUnderTest(`flotilla ${args[0]}`, [programs.flotilla, '--scheduler', schedulerAddress, ...args])
    .ended;
}

test.for(process.env['FLOTILLA_SOAK'] === '0' ? releasedCommits.slice(0, 1) : releasedCommits)(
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
    await load.goOn();

    const backup = join(cluster.directory, 'backup');
    for (const member of [0, 1, 2, 'scheduler'] as const) {
      expect((await cluster.stop(member))?.code).toBe(0);
      Object.assign(current, { node: programs.node, scheduler: programs.scheduler });
      cluster.spawn(member);
      await cluster.awaitReady(member);
      await cluster.awaitReplicas();
      await load.goOn();
      // Nodes of the first release know nothing of backups.
      const hasOldNodes = commit === releasedCommits[0] && (member === 0 || member === 1);
      expect((await flotilla(cluster, 'status')).code).toBe(0);
      const { errors } = await flotilla(cluster, 'backup', backup);
      expect(errors).toMatch(hasOldNodes ? /of a version that cannot be backed up/ : /records, in/);
      if (member === 'scheduler') continue;
      const refused = await flotilla(cluster, 'put', 'early', '1', '--in', 'orders');
      expect(refused).toMatchObject({ code: 73, errors: expect.stringContaining('still has older nodes') });
    }
    await load.end();
    // The new scheduler learns from the nodes' next heartbeats that they serve collections.
    const putInCollection = async () => (await flotilla(cluster, 'put', 'late', '1', '--in', 'orders')).code;
    await expect.poll(putInCollection, { timeout: minute }).toBe(0);

    const { output } = await flotilla(cluster, 'scan');
    expect(output.toString().trim().split('\n')).toEqual(load.lines.sort());
    const limits = await coordinator.configCenter().get('app/limits');
    expect(limits?.value).toBe(String(load.versions));
  },
);
