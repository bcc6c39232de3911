import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSeededRandom, type Random, type Runtime } from '@flotilla/runtime';
import { accountCount, type LedgerState, TransferLedger } from '@flotilla/sim/archive';
import { S3Server, waitUntil } from '@flotilla/test-harness';
import type { Database } from 'flotilla';
import { importPackage } from '../package-under-test.ts';
import { type ArchiveChaosOptions, leastTransfers } from './archive-options.ts';
import { ArchivedCluster } from './archived-cluster.ts';

type Say = (line: string) => void;

const tellers = 4;
const nodes = 3;
/** The scheduler moves the time of its timestamps on in steps, so the archive's times are only this near to the clock's. */
const slackMs = 100;
const limitMs = 240_000;

/** Resolves with whether every restore was right. */
export async function runArchive(options: ArchiveChaosOptions, runtime: Runtime, say: Say): Promise<boolean> {
  const weed = S3Server.find(process.env['PATH']);
  if (weed === undefined) {
    say(`skipped: ${S3Server.advice}`);
    return true;
  }
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-archive-'));
  say(`seed ${options.seed}: the same faults again with --seed ${options.seed}`);
  await using server = await S3Server.start(weed, join(directory, 's3'));
  // `restore` takes its credentials from the environment.
  Object.assign(process.env, server.variables);
  const run = new ArchiveRun(options, { directory, runtime, say, server });
  await run.play().catch((error: Error) => run.note('the run', error.stack ?? error.message));
  await server.kill();
  if (run.failed === 0) await rm(directory, { recursive: true });
  else say(`logs and the archive are kept in ${directory}`);
  say(`${run.passed} passed, ${run.failed} failed`);
  return run.failed === 0;
}

interface Site {
  readonly directory: string;
  readonly server: S3Server;
  readonly runtime: Runtime;
  readonly say: Say;
}

class ArchiveRun {
  passed = 0;
  failed = 0;
  readonly #options: ArchiveChaosOptions;
  readonly #site: Site;
  readonly #url: string;
  readonly #random: Random;
  readonly #ledger = new TransferLedger(Date.now);
  #startMs = Date.now();
  #takeovers = 0;

  constructor(options: ArchiveChaosOptions, site: Site) {
    this.#options = options;
    this.#site = site;
    this.#url = `s3://${site.server.bucket}/bank`;
    this.#random = createSeededRandom(options.seed);
  }

  async play(): Promise<void> {
    const { directory } = this.#site;
    const { connect, open, restore } = await importPackage();
    const last = await this.#runFirstCluster();
    const endMs = Date.now();
    const random = this.#random.fork('moments');
    for (let count = 0; count < this.#options.moments; count += 1) {
      const atMs = random.integer(this.#startMs, endMs);
      const restored = join(directory, 'restored');
      await restore(this.#url, restored, { at: new Date(atMs) });
      const state = await readAndClose(await open(restored));
      const what = `the restore to ${this.#timeOf(atMs)} with ${state.size} keys`;
      this.note(what, this.#ledger.judge(state, { atMs, last, slackMs }));
      await rm(restored, { recursive: true });
    }
    await using second = await ArchivedCluster.found(join(directory, 'second'), { ...this.#site, nodes: 1 });
    await second.command('restore', this.#url);
    const state = await readAndClose(await connect(second.addresses));
    this.note('the restore into a new cluster', this.#ledger.judge(state, { atMs: endMs, last, slackMs: 0 }));
    await second.command('archive', 'verify', this.#url);
    this.note('flotilla archive verify', undefined);
  }

  note(what: string, complaint: string | undefined): void {
    if (complaint === undefined) this.passed += 1;
    else this.failed += 1;
    this.#site.say(complaint === undefined ? `ok: ${what}` : `FAILED: ${what}: ${complaint}`);
  }

  /** Resolves with what the cluster had when it was lost. */
  async #runFirstCluster(): Promise<LedgerState> {
    const { connect } = await importPackage();
    await using cluster = await ArchivedCluster.found(join(this.#site.directory, 'first'), { ...this.#site, nodes });
    const status = async () => JSON.parse(await cluster.command('archive', 'status', '--json'));
    await cluster.command('archive', 'start', this.#url);
    await waitUntil('the first full backup', async () => (await status()).fullBackupAt !== null, limitMs);
    const database = await connect(cluster.addresses);
    const transfer = (random: Random) => this.#ledger.transfer((body) => database.transaction(body), random);
    await waitUntil('the first transfer', () => transfer(this.#random), limitMs);
    this.#startMs = Date.now();
    await Promise.all([
      ...Array.from({ length: tellers }, (_, at) => this.#repeat(`teller ${at}`, 20, transfer)),
      this.#repeat('nodes', 5_000, (random) => this.#killNode(cluster, random)),
      this.#repeat('server', 10_000, (random) => this.#troubleServer(random)),
      this.#repeat('splits', 8_000, (random) => this.#split(cluster, random)),
    ]);
    this.note(`${this.#ledger.acknowledged} transfers and ${this.#takeovers} takeovers`, this.#shortfall());
    const last = await readAndClose(database);
    const readMs = Date.now();
    const hasCaughtUp = async (): Promise<boolean> => Date.now() - (await status()).lagMs > readMs;
    await waitUntil('the archive to catch up', hasCaughtUp, limitMs);
    for (const [node, { dataDir }] of cluster.processes.plans.entries()) {
      await cluster.processes.kill(node);
      await rm(dataDir, { recursive: true });
    }
    this.#tell('all nodes are killed, and their data deleted');
    return last;
  }

  /** Why the run has done too little to show anything, if it has. */
  #shortfall(): string | undefined {
    const { acknowledged, lastFailure } = this.#ledger;
    if (acknowledged < leastTransfers)
      return `${leastTransfers} transfers are needed; the last failure: ${lastFailure}`;
    return this.#takeovers === 0 ? 'no node has taken the archive over from another' : undefined;
  }

  /** A slow machine gets more time. */
  async #repeat(who: string, meanPauseMs: number, step: (random: Random) => Promise<unknown>): Promise<void> {
    const random = this.#random.fork(who);
    const endMs = this.#startMs + this.#options.seconds * 1_000;
    while (true) {
      const pauseMs = random.fraction() * 2 * meanPauseMs;
      const overMs = Date.now() + pauseMs - endMs;
      if (overMs > limitMs || (overMs > 0 && this.#shortfall() === undefined)) return;
      await this.#site.runtime.timers.sleep(pauseMs);
      await step(random);
    }
  }

  async #killNode(cluster: ArchivedCluster, random: Random): Promise<void> {
    const drawn = random.integer(0, nodes);
    const lot = random.fraction();
    // Otherwise the node may be back before the others have elected a leader, and go on with the archive itself.
    const awaitsTakeover = lot < 0.3 || this.#takeovers === 0;
    const writer = lot < 0.6 || awaitsTakeover ? (await cluster.writer())?.node : undefined;
    const node = writer ?? drawn;
    this.#tell(`node ${node} is killed${writer === undefined ? '' : ', which writes the archive'}`);
    await cluster.processes.kill(node);
    if (writer !== undefined && awaitsTakeover) await this.#awaitTakeover(cluster);
    await this.#site.runtime.timers.sleep(random.integer(500, 5_000));
    cluster.processes.spawn(node);
    await cluster.processes.awaitReady(node, limitMs);
  }

  /** Waits until another node has brought the archive up to a time after it began to write it. */
  async #awaitTakeover(cluster: ArchivedCluster): Promise<void> {
    await waitUntil('another writer of the archive', () => cluster.writer(), limitMs);
    const beganMs = Date.now();
    const hasTakenOver = async (): Promise<boolean> => {
      const writer = await cluster.writer();
      if (writer === undefined || writer.coveredMs <= beganMs) return false;
      this.#tell(`node ${writer.node} has taken the archive over`);
      return true;
    };
    await waitUntil('another node to take the archive over', hasTakenOver, limitMs);
    this.#takeovers += 1;
  }

  async #troubleServer(random: Random): Promise<void> {
    const { runtime, server } = this.#site;
    const isKilled = random.fraction() < 0.5;
    this.#tell(`the S3 server ${isKilled ? 'is killed' : 'stands still'}`);
    if (isKilled) await server.kill();
    else server.signal('SIGSTOP');
    await runtime.timers.sleep(random.integer(1_000, 12_000));
    if (isKilled) await server.restart();
    else server.signal('SIGCONT');
    this.#tell('the S3 server is back');
  }

  async #split(cluster: ArchivedCluster, random: Random): Promise<void> {
    const account = random.integer(1, accountCount);
    await cluster.splitAt(account).then(
      () => this.#tell(`a split before account ${account}`),
      () => {},
    );
  }

  #timeOf(timeMs: number): string {
    return `${((timeMs - this.#startMs) / 1_000).toFixed(1)} s`;
  }

  #tell(line: string): void {
    this.#site.say(`${this.#timeOf(Date.now()).padStart(8)}  ${line}`);
  }
}

async function readAndClose(database: Database): Promise<LedgerState> {
  try {
    return await database.transaction(
      async (transaction) => {
        const state = new Map<string, string>();
        for await (const { key, value } of transaction.scan({ prefix: 'account/' })) state.set(key, value);
        return state;
      },
      { timeoutMs: limitMs },
    );
  } finally {
    await database.close();
  }
}
