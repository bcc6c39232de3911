import { ArchiveCatalog, ArchiveFiles, type ArchiveListing, openArchiveAt, verifyArchive } from '@flotilla/archive';
import { createRawClient, type RawClient, rawKeyPrefix } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { isStrictlyWithin } from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { timestampCallsOf } from '@flotilla/scheduler-client';
import { cancelOrders, headerOf, splitCommand, type TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionClient } from '@flotilla/transaction';
import { drawCollectionsPlan } from '../collections/collection-simulation.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { simulateDays } from './days/days-simulation.ts';
import { checkHandover, cutWriterOff } from './handover-check.ts';
import { checkMerge } from './merge-check.ts';
import { RawLedger, rawKeyCount, rawKeyOf } from './raw-ledger.ts';
import { readState, restoredState, transactOf } from './restored-state.ts';
import { SimulatedArchive, type TargetState } from './simulated-archive.ts';
import { accountCount, accountKeyOf, type LedgerState, TransferLedger } from './transfer-ledger.ts';

type Client = TransactionClient<Uint8Array>;

const limitMs = 120_000;
const moments = 20;
/** A mark's time may be off by the time that its timestamp has been on its way. */
const slackMs = 50;
const troubles: readonly TargetState[] = ['down', 'down', 'slow', 'late', 'unanswered'];

/** The plan of a seed of the profile `archive`. */
export function drawArchivePlan(seed: number): SimulationPlan {
  return { ...drawCollectionsPlan(seed, drawPlan(seed, 'archive', [], 1)), meanPauseMs: 150 };
}

/** Plays one seed of the profile `archive`: a cluster under faults, and then the days of an operator. */
export async function simulateArchive(seed: number): Promise<SimulationOutcome> {
  const bank = new ArchivedBank(seed);
  const outcome = await simulate(drawArchivePlan(seed), { extension: bank });
  if (outcome.failure !== undefined) return { ...outcome, counts: bank.counts };
  const { days, failure, restores } = await simulateDays(seed);
  const counts = { ...bank.counts, restores: bank.counts.restores + restores, 'days of an operator': days.length };
  return { ...outcome, counts, failure: failure === undefined ? undefined : { message: failure, tail: [] } };
}

/** Two tellers that live on, two that keep dying, and a writer of raw keys, over an archive whose target comes and goes. In the end the archive alone is judged. */
class ArchivedBank implements SimulationExtension {
  readonly counts = { transfers: 0, restores: 0, 'full backups': 0, gaps: 0, 'troubles of the target': 0 };
  /** Some seeds keep their files for seconds only, and some their old versions. */
  readonly #keepMs: number;
  readonly #versionLifetimeMs: number | undefined;
  /** In some seeds single nodes lose their way to the target. */
  readonly #cutsNodes: boolean;
  /** In others the region with the archive's record is merged away in the end. */
  readonly #mergesRecord: boolean;
  readonly #answers = new TxnAnswers();
  #cluster!: TestCluster;
  #archive!: SimulatedArchive;
  #ledger!: TransferLedger;
  #rawLedger!: RawLedger;
  #clients: Client[] = [];
  #rawClient!: RawClient;
  /** When the archive was asked for all writes so far, and when it had them. */
  readonly #flushes: { readonly askedMs: number; readonly doneMs: number }[] = [];
  #startedMs = 0;
  #births = 0;

  constructor(seed: number) {
    this.#keepMs = seed % 3 === 0 ? 12_000 : 86_400_000;
    this.#versionLifetimeMs = seed % 4 === 0 ? 2_000 : undefined;
    this.#cutsNodes = seed % 6 === 5;
    this.#mergesRecord = seed % 6 === 2;
  }

  async prepare({ cluster }: FaultContext): Promise<void> {
    const options = { config: { timeoutMs: 3_000, requestTimeoutMs: 2_000 }, routing: { retryMaxMs: 500 } };
    this.#cluster = cluster;
    this.#clients = [1, 2].map((number) => cluster.createTransactionClient(`teller ${number}`, options));
    this.#ledger = new TransferLedger(() => this.#nowMs);
    this.#rawLedger = new RawLedger(() => this.#nowMs);
    this.#rawClient = createRawClient({
      ...cluster.transactionClientOptions('raw writer'),
      config: { requestTimeoutMs: 3_000 },
    });
    this.#archive = new SimulatedArchive(cluster);
    await cluster.orders.split(clusterKeyOf(Buffer.from(accountKeyOf(accountCount / 2))));
    const random = cluster.world.random.fork('first transfers');
    const transact = transactOf(this.#clients[0] as Client);
    for (let count = 0; count < 5; count += 1) await cluster.run(this.#ledger.transfer(transact, random), limitMs);
    for (let count = 0; count < 20; count += 1)
      await cluster.run(this.#rawLedger.write(this.#rawClient, random), limitMs);
    const order = flotillapb.StartArchiveRequest.create({ url: this.#archive.target.url, keepMs: this.#keepMs });
    await cluster.run(
      this.#archive.order('start', (supervisor) => supervisor.startArchive(order)),
      limitMs,
    );
    await this.#flush();
    this.#startedMs = this.#nowMs;
  }

  async disturb({ cluster, isOver, plan }: FaultContext): Promise<void> {
    const repeat = async (who: string, meanPauseMs: number, step: (random: Random) => unknown): Promise<void> => {
      const random = cluster.world.random.fork(who);
      while (!isOver()) {
        await step(random);
        await cluster.clock.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    await Promise.all([
      ...this.#clients.map((client, at) =>
        repeat(`teller ${at}`, plan.meanPauseMs, (random) => this.#ledger.transfer(transactOf(client), random)),
      ),
      ...[1, 2].map((at) => repeat(`mortal teller ${at}`, 1_000, (random) => this.#liveAndDie(random))),
      ...[1, 2].map((at) =>
        repeat(`raw writer ${at}`, 200, (random) => this.#rawLedger.write(this.#rawClient, random)),
      ),
      repeat('target', 2_000, (random) => this.#troubleTarget(random)),
      this.#cutsNodes && repeat('gateway', 1_000, (random) => cutWriterOff(cluster, this.#archive, random)),
      repeat('operator', 1_500, (random) => this.#split(random)),
      repeat('collector', 500, () => this.#moveSafePoint()),
    ]);
  }

  async settle({ cluster, plan }: FaultContext): Promise<void> {
    cancelOrders(cluster);
    if (this.#cutsNodes) {
      const transact = transactOf(this.#clients[0] as Client);
      const random = cluster.world.random.fork('last transfer');
      await this.#flush();
      await checkHandover(cluster, this.#archive, () => cluster.run(this.#ledger.transfer(transact, random), limitMs));
    }
    if (this.#mergesRecord) await checkMerge(cluster, this.#archive);
    const last = await cluster.run(readState(this.#clients[0] as Client), limitMs);
    await this.#flush();
    const endMs = this.#nowMs;
    await cluster.run(
      this.#archive.order('stop', (supervisor) => supervisor.stopArchive()),
      limitMs,
    );
    await cluster.run(
      Promise.all([this.#archive.close(), ...[...this.#clients, this.#rawClient].map((client) => client.close())]),
      limitMs,
    );
    const hasTrueClocks = !plan.active.has('clockJumps') && !plan.active.has('clockDrift');
    await this.#judgeArchive(last, endMs, hasTrueClocks);
    this.counts.transfers = this.#ledger.acknowledged;
  }

  get #nowMs(): number {
    return this.#cluster.clock.clock.wallMs();
  }

  async #flush(): Promise<void> {
    const askedMs = this.#nowMs;
    await this.#cluster.run(
      this.#archive.order('complete', (supervisor) => supervisor.flushArchive()),
      limitMs,
    );
    this.#flushes.push({ askedMs, doneMs: this.#nowMs });
  }

  async #judgeArchive(last: LedgerState, endMs: number, hasTrueClocks: boolean): Promise<void> {
    const files = new ArchiveFiles(this.#archive.access, this.#cluster.clock, new AbortController().signal);
    const catalog = await ArchiveCatalog.read(files);
    const listing = await verifyArchive(catalog);
    this.#judgeListing(listing, hasTrueClocks);
    const judge = async (atMs: number, asOfMs: number, slack: number): Promise<void> => {
      const state = await restoredState(await openArchiveAt(catalog, atMs));
      // Raw keys are as of the round before the moment, and faults can hold a round up for any time.
      const hasUntilMs = this.#flushes.findLast(({ doneMs }) => doneMs + slack <= asOfMs)?.askedMs ?? 0;
      const complaint =
        this.#ledger.judge(state, { atMs: asOfMs, last, slackMs: slack }) ??
        this.#rawLedger.judge(state, { hasUntilMs, lacksAfterMs: asOfMs + slack });
      this.counts.restores += 1;
      if (complaint === undefined) return;
      throw new ViolationError(`the restore to ${asOfMs - this.#startedMs} ms after the start is wrong: ${complaint}`);
    };
    await judge(Number.POSITIVE_INFINITY, endMs + 1, 0);
    const random = this.#cluster.world.random.fork('moments');
    for (let count = 0; count < moments; count += 1) {
      const { fromMs, toMs } = listing.spans[count % listing.spans.length] as ArchiveListing['spans'][number];
      const atMs = random.integer(fromMs, toMs + 1);
      await judge(atMs, atMs, hasTrueClocks ? slackMs : Number.POSITIVE_INFINITY);
    }
  }

  #judgeListing({ fullBackups, problems, spans }: ArchiveListing, hasTrueClocks: boolean): void {
    const [first] = spans;
    if (problems.length > 0) throw new ViolationError(`the archive is not whole: ${problems.join('; ')}`);
    if (first === undefined) throw new ViolationError('the archive has no time that can be restored');
    this.counts['full backups'] = fullBackups.length;
    const gaps = spans.slice(1).filter(({ follows }) => follows !== 'clockStep').length;
    this.counts.gaps = gaps;
    if (hasTrueClocks && gaps < spans.length - 1) throw new ViolationError('the archive shows a step of a true clock');
    if (this.#versionLifetimeMs !== undefined) return;
    if (gaps > 0) throw new ViolationError('the archive has a gap, although no old version was collected');
    const lostMs = first.fromMs - Math.max(this.#startedMs, this.#nowMs - this.#keepMs);
    if (hasTrueClocks && lostMs > 0) throw new ViolationError(`the archive lacks the first ${lostMs} ms of "keep"`);
  }

  async #liveAndDie(random: Random): Promise<void> {
    this.#births += 1;
    const options = { cluster: this.#cluster, timeScale: 0.25, answers: this.#answers };
    const life = new Life(`teller's life ${this.#births}`, options);
    life.dieAfter(random.integer(3, 30));
    const transfer = () => Promise.race([this.#ledger.transfer(transactOf(life.client), random), life.died]);
    for (let count = 0; count < 10 && !life.isDead; count += 1) await transfer();
    await Promise.race([life.client.close(), life.died]);
  }

  async #troubleTarget(random: Random): Promise<void> {
    this.counts['troubles of the target'] += 1;
    this.#archive.state = troubles[random.integer(0, troubles.length)] as TargetState;
    await this.#cluster.clock.timers.sleep(random.integer(200, 4_000));
    this.#archive.state = 'well';
  }

  #split(random: Random): void {
    const { scheduler } = this.#cluster;
    const key =
      random.integer(0, 2) === 0
        ? clusterKeyOf(Buffer.from(accountKeyOf(random.integer(1, accountCount))))
        : Buffer.from(rawKeyPrefix + rawKeyOf(random.integer(1, rawKeyCount)));
    const region = scheduler.getRegion(key)?.region;
    if (region === undefined || !isStrictlyWithin(key, region)) return;
    const peerIds = region.peers.map(() => scheduler.allocId());
    void this.#cluster
      .leader(region.id)
      ?.store?.execute(splitCommand(headerOf(region), key, scheduler.allocId(), peerIds))
      .catch(() => undefined);
  }

  async #moveSafePoint(): Promise<void> {
    if (this.#versionLifetimeMs === undefined) return;
    const calls = timestampCallsOf(this.#cluster.scheduler.createClient());
    await calls.updateGcSafePoint(Math.floor(this.#nowMs) - this.#versionLifetimeMs).catch(() => undefined);
  }
}
