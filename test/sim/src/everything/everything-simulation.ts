import { ArchiveCatalog, ArchiveFiles, openArchiveAt, verifyArchive } from '@flotilla/archive';
import { flotillapb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { cancelOrders, TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { restoreInto } from '../archive/restored-state.ts';
import { SimulatedArchive } from '../archive/simulated-archive.ts';
import { CollectionRegions } from '../collections/collection-regions.ts';
import type { FaultContext } from '../fault-context.ts';
import { RestartingOracle } from '../queues/restarting-oracle.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import type { Caller } from './caller.ts';
import { checkProgress } from './check-progress.ts';
import { Collector } from './collector.ts';
import { DistantOracle } from './distant-oracle.ts';
import { Purger } from './purger.ts';
import { readCalls } from './read-calls.ts';
import { drawSimulatedPlan, type Extra, type SimulatedPlan } from './simulated-plan.ts';
import { lockTtlMs, SimulatedStage } from './simulated-stage.ts';
import { manageIndexes, Workload } from './workload.ts';
import { disturbClocks } from './wrong-clocks.ts';

const limitMs = 300_000;
/** A call that needs nothing which is blocked takes some milliseconds, and one that meets a split or a move some hundred. */
const soonMs = 1_500;
/** The time for elections after the last fault, and for the locks of dead clients to run out. */
const recoveryMs = 6_000;
/** The time of an archive's mark may be off by the time that its timestamp has been on its way. */
const archiveSlackMs = 50;

/** Plays one seed of the profile `everything`. */
export async function simulateEverything(seed: number): Promise<SimulationOutcome> {
  const plan = drawSimulatedPlan(seed);
  const users = new EverythingUsers(plan);
  const outcome = await simulate(plan.cluster, { extension: users });
  return { ...outcome, operations: users.calls, counts: users.counts };
}

class EverythingUsers implements SimulationExtension {
  counts: Record<string, number> = {};
  readonly #plan: SimulatedPlan;
  readonly #answers = new TxnAnswers();
  readonly #outageEnds: ((recoveryMs: number) => void)[] = [];
  #cluster!: TestCluster;
  #stage!: SimulatedStage;
  #oracle!: DistantOracle;
  #workload: Workload | undefined;
  #archive: SimulatedArchive | undefined;
  #purger: Purger | undefined;
  #mortal: { readonly life: Life; readonly caller: Caller } | undefined;
  #lives = 0;

  constructor(plan: SimulatedPlan) {
    this.#plan = plan;
  }

  get calls(): number {
    return this.#workload?.scene.history.calls.length ?? 0;
  }

  async prepare(context: FaultContext): Promise<void> {
    const { cluster } = context;
    const { extras, workload: plan } = this.#plan;
    this.#cluster = cluster;
    this.#stage = new SimulatedStage(cluster, plan.blockade);
    const aside = collectionPrefix('aside');
    const bounds = [
      ...(extras.has('split items') ? [Buffer.concat([collectionPrefix('items'), Buffer.from('8')])] : []),
      ...(extras.has('split rows') ? [indexRowsPrefix('items')] : []),
      ...(plan.blockade === 'region' ? [aside, prefixEnd(aside)] : []),
    ];
    for (const bound of bounds) await cluster.orders.split(clusterKeyOf(bound));
    if (plan.clocks !== 'true' || extras.has('oracle restarts'))
      this.#stage.oracle = await cluster.run(RestartingOracle.takeOver(context));
    this.#oracle = new DistantOracle(cluster);
    this.#workload = new Workload(plan, this.#stage);
    this.#workload.scene.collects = extras.has('garbage collection');
    await cluster.run(this.#workload.prepare(), limitMs);
    if (plan.features.has('archive')) await cluster.run(this.#startArchive(), limitMs);
  }

  async disturb(context: FaultContext): Promise<void> {
    const { cluster, isOver, plan } = context;
    const { extras, workload: workloadPlan } = this.#plan;
    const [stage, workload] = [this.#stage, this.#workload as Workload];
    const { history } = workload.scene;
    if (workloadPlan.hasFaults) this.#outageEnds.push(history.beginOutage('calm'));
    if (extras.has('reshaping')) this.#outageEnds.push(history.beginOutage('routes'));
    const collector = new Collector(cluster, workload.auditor);
    stage.clients.push(collector.client);
    if (extras.has('purges')) this.#purger = new Purger(cluster, workload.auditor);
    const regions = new CollectionRegions(context, 'items');
    const repeat = async (extra: Extra, meanPauseMs: number, step: (random: Random) => unknown): Promise<void> => {
      const random = cluster.world.random.fork(extra);
      while (extras.has(extra) && !isOver()) {
        await step(random);
        await stage.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    const overtaker = workload.callerOf(await stage.connect('the overtaker'), 'overtaker');
    if (extras.has('overtaking reads')) this.#oracle.overtake = () => readCalls.count(overtaker, overtaker.drawKey());
    await Promise.all([
      workload.play(isOver, plan.meanPauseMs),
      disturbClocks(workloadPlan.clocks, stage, cluster.world.random.fork('clocks'), stage.timers, isOver),
      repeat('reshaping', 400, () => regions.reshape()),
      // A leader's first collection makes its list of garbage, and only the later ones use that.
      repeat('garbage collection', 100, (random) => collector.collect(random)),
      repeat('purges', 200, (random) => this.#purger?.attempt(random)),
      // A new client knows no index, no route and no watermark.
      repeat('new clients', plan.busyMs / 5, async () => {
        const name = `new client ${stage.clients.length}`;
        await workload.act(workload.callerOf(await stage.connect(name), name));
      }),
      repeat('dying client', 100, (random) => this.#actOrDie(workload, random)),
      repeat('oracle restarts', 1_500, () => stage.oracle?.restartRapidly()),
      repeat('lagging replica', 300, () => stage.letReplicaLag()),
    ]);
    this.#oracle.overtake = undefined;
    this.#mortal?.life.die();
    this.counts = { ...regions.counts, 'dead clients': this.#lives };
  }

  async settle({ cluster, floods, plan }: FaultContext): Promise<void> {
    const workload = this.#workload as Workload;
    cancelOrders(cluster);
    for (const end of this.#outageEnds) end(recoveryMs);
    if (this.#plan.workload.hasFaults) await cluster.sleep(recoveryMs + 1);
    if (this.#purger !== undefined) {
      await cluster.run(this.#purger.finish(), limitMs);
      this.counts['purges'] = this.#purger.successes;
    }
    Object.assign(this.counts, floods.counts);
    await cluster.run(workload.finish(), limitMs);
    const hasTrueClocks =
      this.#plan.workload.clocks === 'true' && !plan.active.has('clockJumps') && !plan.active.has('clockDrift');
    if (this.#archive !== undefined) await this.#readArchive(this.#archive, workload, hasTrueClocks);
    if (this.#answers.violation !== undefined) throw new ViolationError(this.#answers.violation);
    // Slow disks outlast the faults.
    const patience = { soonMs: plan.active.has('slowDisk') ? Number.POSITIVE_INFINITY : soonMs, lockTtlMs };
    if (plan.active.has('slowDisk'))
      workload.scene.history.outages.push({ need: 'calm', fromMs: 0, toMs: patience.soonMs });
    Object.assign(this.counts, workload.judge({ ...patience, hasTrueClocks }));
    this.#oracle.check(workload.scene.history.changes);
    if (!plan.active.has('slowDisk')) Object.assign(this.counts, await checkProgress(cluster, this.#stage));
    await cluster.run(Promise.all(this.#stage.clients.map((client) => client.close())), limitMs);
  }

  /** A client that dies leaves locks and builds behind, and its successor knows of no index. */
  async #actOrDie(workload: Workload, random: Random): Promise<void> {
    if (this.#mortal === undefined) {
      this.#lives += 1;
      const name = `mortal client ${this.#lives}`;
      const life = new Life(name, { cluster: this.#cluster, timeScale: 0.25, answers: this.#answers });
      this.#mortal = { life, caller: workload.callerOf({ name, database: life.client }, name) };
    }
    const { caller, life } = this.#mortal;
    const builds = this.#plan.workload.features.has('builds') && random.fraction() < 0.3;
    if (random.fraction() < 0.3) life.dieAfter(random.integer(1, builds ? 60 : 12));
    await Promise.race([builds ? manageIndexes(caller) : workload.act(caller), life.died]);
    if (life.isDead) this.#mortal = undefined;
  }

  async #startArchive(): Promise<void> {
    const archive = new SimulatedArchive(this.#cluster);
    const order = flotillapb.StartArchiveRequest.create({ url: archive.target.url, keepMs: 86_400_000 });
    await archive.order('start', (supervisor) => supervisor.startArchive(order));
    await archive.order('complete', (supervisor) => supervisor.flushArchive());
    this.#archive = archive;
  }

  /** Restores the latest state and two drawn moments, each into a new cluster. */
  async #readArchive(archive: SimulatedArchive, workload: Workload, hasTrueClocks: boolean): Promise<void> {
    const cluster = this.#cluster;
    const flushedMs = cluster.world.nowMs;
    await cluster.run(
      archive.order('complete', (supervisor) => supervisor.flushArchive()),
      limitMs,
    );
    await cluster.run(
      archive.order('stop', (supervisor) => supervisor.stopArchive()),
      limitMs,
    );
    await cluster.run(archive.close(), limitMs);
    // The archive may have entries' expiries that came after the workload's end.
    await cluster.run(workload.auditor.catchUp(), limitMs);
    const catalog = await ArchiveCatalog.read(
      new ArchiveFiles(archive.access, cluster.clock, new AbortController().signal),
    );
    const { problems, spans } = await verifyArchive(catalog);
    if (problems.length > 0) throw new ViolationError(`the archive is not whole: ${problems.join('; ')}`);
    const read = async (atMs: number, fromMs: number, toMs: number): Promise<void> => {
      await using restored = await TestCluster.start(1);
      await restoreInto(restored, await openArchiveAt(catalog, atMs));
      const database = restored.createTransactionClient('reader');
      await restored.run(workload.readRestored(database, fromMs, toMs), limitMs);
      await restored.run(database.close());
    };
    await read(Number.POSITIVE_INFINITY, flushedMs, Number.POSITIVE_INFINITY);
    const random = cluster.world.random.fork('moments');
    const slackMs = hasTrueClocks ? archiveSlackMs : Number.POSITIVE_INFINITY;
    const originMs = cluster.clock.clock.wallMs() - cluster.world.nowMs;
    for (const { fromMs, toMs } of [spans[0], spans.at(-1)].filter((span) => span !== undefined)) {
      const atMs = random.integer(fromMs, Math.min(toMs, fromMs + this.#plan.cluster.busyMs) + 1);
      await read(atMs, atMs - originMs - slackMs, atMs - originMs + slackMs);
    }
    this.counts['restores'] = 3;
  }
}
