import { join } from 'node:path';
import type { Random, Runtime } from '@flotilla/runtime';
import type { Blockade, Client, EverythingPlan, Stage } from '@flotilla/sim/everything';
import { waitUntil } from '@flotilla/test-harness';
import type { Database } from 'flotilla';
import { ArchivedCluster } from '../archive/archived-cluster.ts';
import { importPackage } from '../package-under-test.ts';
import type { StageName } from './everything-options.ts';
import type { WrongClock } from './wrong-clock.ts';

const limitMs = 240_000;

/** The product as the stage of a workload. */
export interface RealStage extends Stage, AsyncDisposable {
  /** Makes one fault and ends it; absent where the stage has none. */
  harm?(random: Random): Promise<void>;
  /** Resolves when the archive has every acknowledged write. */
  completeArchive(): Promise<void>;
}

/** What a stage is built from. */
export interface Site {
  readonly directory: string;
  /** The directory of the archive, if the seed has one. */
  readonly archive: string | undefined;
  readonly clock: WrongClock;
  readonly runtime: Runtime;
}

/** The plan as far as a stage can play it. One process has no majority to lose, and three nodes lose all of theirs together. */
export function planOn(stage: StageName, plan: EverythingPlan): EverythingPlan {
  const { blockade } = plan;
  if (stage === 'cluster') return { ...plan, blockade: blockade && (blockade === 'lock' ? 'lock' : 'majority') };
  const features = new Set([...plan.features].filter((one) => one !== 'archive' || stage === 'disk'));
  return { ...plan, features, clients: 1, hasFaults: false, blockade: blockade && 'lock' };
}

/** Starts a stage. */
export function openStage(name: StageName, site: Site): Promise<RealStage> {
  return name === 'cluster'
    ? openCluster(site)
    : openDatabase(name === 'disk' ? join(site.directory, 'data') : undefined, site);
}

/** The package ships copies of its types, whose private members the compiler takes for different ones. */
export function clientOf(name: string, database: Database): Client {
  return { name, database: database as unknown as Client['database'] };
}

function basicsOf({ runtime }: Site) {
  return {
    crowd: 2_000,
    warmUpMs: 3_000,
    recoveryMs: 30_000,
    timers: runtime.timers,
    nowMs: () => runtime.clock.monotonicMs(),
  };
}

async function openDatabase(directory: string | undefined, site: Site): Promise<RealStage> {
  const { open } = await importPackage();
  const database = await open(directory ?? ':memory:', site.archive === undefined ? {} : { archive: site.archive });
  return {
    ...basicsOf(site),
    connect: async () => clientOf('the database', database),
    block(what) {
      throw new Error(`one process cannot block a ${what}`);
    },
    completeArchive: () => database.close(),
    [Symbol.asyncDispose]: () => database.close(),
  };
}

async function openCluster(site: Site): Promise<RealStage> {
  const { connect } = await importPackage();
  const { archive, clock, directory, runtime } = site;
  const server = { variables: clock.environment };
  const cluster = await ArchivedCluster.found(join(directory, 'cluster'), { nodes: 3, runtime, server });
  const { processes } = cluster;
  const databases: Database[] = [];
  const status = async () => JSON.parse(await cluster.command('archive', 'status', '--json'));
  const close = async (): Promise<void> => {
    await Promise.allSettled(databases.map((database) => database.close()));
    await processes.close();
  };
  try {
    if (archive !== undefined) await cluster.command('archive', 'start', archive);
    if (archive !== undefined)
      await waitUntil('the first full backup', async () => (await status()).fullBackupAt !== null, limitMs);
  } catch (error) {
    await close();
    throw error;
  }
  return {
    ...basicsOf(site),
    async connect(name: string): Promise<Client> {
      const database = await connect(cluster.addresses);
      databases.push(database);
      return clientOf(name, database);
    },
    block(_: Blockade) {
      const stopped = [0, 1];
      for (const node of stopped) processes.pause(node);
      return () => {
        for (const node of stopped) processes.resume(node);
      };
    },
    async harm(random) {
      const [node, isKilled] = [random.integer(0, 3), random.fraction() < 0.6];
      if (isKilled) await processes.kill(node);
      else processes.pause(node);
      await runtime.timers.sleep(random.integer(200, 3_000));
      if (isKilled) processes.spawn(node);
      else processes.resume(node);
      await processes.awaitReady(node, limitMs);
    },
    completeArchive: async () => void (await cluster.command('archive', 'stop')),
    [Symbol.asyncDispose]: close,
  };
}
