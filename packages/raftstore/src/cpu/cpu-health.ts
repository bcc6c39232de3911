import { type flotillapb, metapb, raft_serverpb } from '@flotilla/protocol';
import type { Logger, Runtime } from '@flotilla/runtime';
import type { RaftStoreConfig } from '../config.ts';
import type { CpuGauge } from './cpu-gauge.ts';
import { type CpuShares, CpuVerdict, starvedRoundMs } from './cpu-verdict.ts';
import { WithheldTime } from './withheld-time.ts';

/** The dependencies of a store's watch on its CPU time. */
export interface CpuHealthOptions {
  readonly storeId: number;
  readonly config: Pick<RaftStoreConfig, 'tickIntervalMs'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
  /** Without it the store is never starved, and answers no questions. */
  readonly cpuGauge?: CpuGauge | undefined;
  /** The stores that share a region with this one. */
  readonly neighbours: () => ReadonlySet<number>;
  readonly send: (message: raft_serverpb.RaftMessage) => void;
  /** Called when `isStarved` has changed. */
  readonly onChange: () => void;
}

/** The bad windows in a row that raise a suspicion. A single long pause makes only one. */
const suspectWindows = 3;
/** A probe lasts for several periods of a quota. A blocking one stays well below an election timeout. */
const probeMs = 600;
const blockingProbeMs = 300;
/** For how long answers are awaited after the store's own probe. */
const answerMs = 700;
/** A probe's result answers further questions for this long, which bounds what questions can cost. */
const reuseMs = 600;
const mostAsked = 4;
/** A starved store repeats itself with each round, so that the news of its recovery may be lost. */
const noteLifeMs = 4 * starvedRoundMs;
/** How often a store without neighbours looks whether it has got some. */
const aloneMs = 5_000;

/** Whether this store is starved of CPU time, and which other stores have said so of themselves. While it is not held up, nothing is probed or sent. */
export class CpuHealth {
  readonly #options: CpuHealthOptions;
  readonly #closing = new AbortController();
  readonly #watch: { readonly withheld: WithheldTime; readonly verdict: CpuVerdict } | undefined;
  /** For each other store that is starved, until when that is believed. */
  readonly #starvedUntilMs = new Map<number, number>();
  /** The shares of the stores that were asked in this round; 0 until they answer. */
  #answers = new Map<number, number>();
  #shares: CpuShares | undefined;
  #latestProbe: { readonly share: Promise<number>; untilMs: number } | undefined;
  #company = { isAlone: true, untilMs: Number.NEGATIVE_INFINITY };
  #isFollowing = false;
  #rounds = 0;

  constructor(options: CpuHealthOptions) {
    const { config, cpuGauge, runtime } = options;
    this.#options = options;
    this.#watch = cpuGauge && {
      withheld: new WithheldTime(runtime, cpuGauge, config.tickIntervalMs),
      verdict: new CpuVerdict({
        runtime,
        compare: () => this.#compare(cpuGauge),
        probe: (isBlocking) => (isBlocking ? cpuGauge.probe(blockingProbeMs, true) : this.#probe(cpuGauge)),
        onVerdict: (shares) => this.#take(shares),
        signal: this.#closing.signal,
      }),
    };
  }

  /** Whether the process gets little CPU time while most of its neighbours get far more. */
  get isStarved(): boolean {
    return this.#shares !== undefined;
  }

  /** What operators are told; `undefined` unless the store is starved. */
  get shortage(): flotillapb.CpuShortage | undefined {
    const shares = this.#shares;
    return shares && { ownPermille: permilleOf(shares.own), othersPermille: permilleOf(shares.others) };
  }

  /** Whether another store has lately said that it is starved. */
  isStarvedAt(storeId: number): boolean {
    const untilMs = this.#starvedUntilMs.get(storeId);
    return untilMs !== undefined && this.#options.runtime.clock.monotonicMs() < untilMs;
  }

  tick(): void {
    if (this.#watch === undefined || this.#isFollowing) return;
    const { verdict, withheld } = this.#watch;
    if (this.#isAlone()) {
      withheld.stop();
      return;
    }
    withheld.tick();
    if (withheld.badWindows < suspectWindows) return;
    withheld.stop();
    this.#isFollowing = true;
    verdict.follow().then(
      () => {
        this.#isFollowing = false;
      },
      (error: unknown) => {
        if (!this.#closing.signal.aborted) throw error;
      },
    );
  }

  /** Takes in a note of another store. */
  hear(storeId: number, { isQuestion, isStarved, permille }: raft_serverpb.CpuNote): void {
    const { cpuGauge, runtime } = this.#options;
    if (isStarved) this.#starvedUntilMs.set(storeId, runtime.clock.monotonicMs() + noteLifeMs);
    else this.#starvedUntilMs.delete(storeId);
    if (permille !== undefined && this.#answers.has(storeId)) this.#answers.set(storeId, permille / 1_000);
    if (!isQuestion || cpuGauge === undefined) return;
    void this.#probe(cpuGauge).then((share) => this.#tell(storeId, { permille: permilleOf(share) }));
  }

  close(): void {
    this.#closing.abort();
    this.#watch?.withheld.stop();
  }

  #isAlone(): boolean {
    const { neighbours, runtime } = this.#options;
    const nowMs = runtime.clock.monotonicMs();
    if (nowMs >= this.#company.untilMs) this.#company = { isAlone: neighbours().size === 0, untilMs: nowMs + aloneMs };
    return this.#company.isAlone;
  }

  /** `others` is the share that more than half of the asked stores reach. With fewer, commits would wait for a starved store wherever the leader is. */
  async #compare(gauge: CpuGauge): Promise<CpuShares> {
    const { neighbours, runtime } = this.#options;
    const all = [...neighbours()];
    const first = (this.#rounds++ * mostAsked) % Math.max(1, all.length);
    const asked = [...all.slice(first), ...all.slice(0, first)].slice(0, mostAsked);
    this.#answers = new Map(asked.map((storeId) => [storeId, 0]));
    for (const storeId of asked) this.#tell(storeId, { isQuestion: true });
    const own = await this.#probe(gauge);
    await runtime.timers.sleep(answerMs, this.#closing.signal);
    const shares = [...this.#answers.values()].sort((left, right) => right - left);
    return { own, others: shares[shares.length >> 1] ?? 0 };
  }

  #probe(gauge: CpuGauge): Promise<number> {
    const { clock } = this.#options.runtime;
    if (this.#latestProbe !== undefined && clock.monotonicMs() < this.#latestProbe.untilMs)
      return this.#latestProbe.share;
    const probe = { share: gauge.probe(probeMs, false), untilMs: Number.POSITIVE_INFINITY };
    this.#latestProbe = probe;
    return probe.share.finally(() => {
      probe.untilMs = clock.monotonicMs() + reuseMs;
    });
  }

  #take(shares: CpuShares | undefined): void {
    const { logger, neighbours, onChange } = this.#options;
    if (this.#closing.signal.aborted) return;
    const wasStarved = this.isStarved;
    this.#shares = shares;
    for (const storeId of neighbours()) this.#tell(storeId, {});
    if (wasStarved === this.isStarved) return;
    onChange();
    if (shares === undefined) logger.info('the process gets enough CPU time again: the store may lead');
    else logger.warn('the process is starved of CPU time: the store hands over what it leads', { ...this.shortage });
  }

  #tell(storeId: number, note: Partial<raft_serverpb.CpuNote>): void {
    if (this.#closing.signal.aborted) return;
    const cpu = raft_serverpb.CpuNote.create({ ...note, isStarved: this.isStarved });
    this.#options.send(
      raft_serverpb.RaftMessage.create({
        fromPeer: metapb.Peer.create({ storeId: this.#options.storeId }),
        toPeer: metapb.Peer.create({ storeId }),
        extra: raft_serverpb.ExtraMessage.create({ cpu }),
      }),
    );
  }
}

function permilleOf(share: number): number {
  return Math.round(1_000 * share);
}
