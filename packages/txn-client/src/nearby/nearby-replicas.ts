import type { LocalStore, StoreChannels } from '@flotilla/client';
import type { CachedRegion, RegionCaller, RegionDirectory } from '@flotilla/client/routing';
import { type errorpb, flotillapb, kvrpcpb, type metapb } from '@flotilla/protocol';
import { nextTurn, type Runtime, type TimerHandle } from '@flotilla/runtime';
import { momentOf, renewalPeriodMs, renewalsPerRead } from '@flotilla/txn-format';
import type { CallTime } from '../time/call-time.ts';
import { type NearbySession, sessionOf } from './nearby-session.ts';

/** How a client reaches replicas. */
export interface NearbyReplicasOptions {
  readonly directory: RegionDirectory;
  readonly channels: StoreChannels;
  readonly localStore: LocalStore | undefined;
  readonly runtime: Runtime;
  /** The caller whose admission counts the reads as work. */
  readonly caller?: RegionCaller;
}

/** A read for the replicas of one region. */
export interface ReplicaQuestion {
  /** The key of the cluster that decides the region. */
  readonly key: Uint8Array;
  /** Chooses among equally near replicas. */
  readonly turn: number;
  /** Whether the read will probably have to wait for a watermark, which the leader has soonest. */
  readonly prefersLeader: boolean;
  readonly maxStaleMs: number;
  readonly build: (context: kvrpcpb.Context, region: metapb.Region) => kvrpcpb.NearbyReadRequest;
}

/** An answer that is no refusal, with the region that has given it. */
export interface ReplicaAnswer {
  readonly response: kvrpcpb.NearbyReadResponse;
  readonly region: metapb.Region;
}

/** After `refused`, or without an answer, another replica may do better. A request that is `rejected` will be taken by none. */
type Heard = kvrpcpb.NearbyReadResponse | 'refused' | 'rejected' | undefined;

/** A replica gives a watermark up after two seconds, and then says what it can do without. */
const maxReplicasMs = 2_500;
/** The replica in this process answers without I/O. A caller that reads in a loop has to let that replica hear from its leader. */
const localReadsPerTurn = 64;

/** Asks the replicas of regions, the nearest first, and keeps the others ready to take over. */
export class NearbyReplicas {
  readonly session: NearbySession;
  /** The key of the latest question. */
  lastKey: Uint8Array | undefined;
  readonly #options: NearbyReplicasOptions;
  readonly #closing = new AbortController();
  /** When the replicas of each cached region are next told that the region is in use. */
  readonly #remindAtMs = new WeakMap<metapb.Region, number>();
  #turns = 0;
  #localReads = 0;

  constructor(options: NearbyReplicasOptions) {
    this.#options = options;
    this.session = sessionOf(options.directory);
  }

  /** False for a store that is its whole cluster, which answers every read at once. */
  get isWorthAsking(): boolean {
    return this.#options.localStore?.isAlone !== true;
  }

  nextTurn(): number {
    this.#turns += 1;
    return this.#turns;
  }

  /** Resolves with `undefined` when no replica has answered in its share of the time. The caller then asks the leader, and so gets the right error. */
  async ask(question: ReplicaQuestion, time: CallTime): Promise<ReplicaAnswer | undefined> {
    const { directory, runtime } = this.#options;
    const { key } = question;
    this.lastKey = key;
    const endOfShare = (): number => runtime.clock.monotonicMs() + Math.min(maxReplicasMs, time.remainingMs / 2);
    let endMs = endOfShare();
    const locate = () => directory.locate(key, this.#closing.signal);
    // After a split or a merge the replicas tell the new region.
    for (let round = 0; round < 3 && time.ended === undefined; round += 1) {
      const located =
        directory.cache.find(key) ??
        (await time.askScheduler('the scheduler to tell the region', locate).catch(() => undefined));
      if (located === undefined || this.#closing.signal.aborted) return undefined;
      const { region } = located;
      const peers = this.#order(located, question);
      const isLocal = this.isLocal(peers[0]);
      if (isLocal) this.#localReads += 1;
      if (isLocal && this.#localReads % localReadsPerTurn === 0) await nextTurn(runtime.timers);
      const response = await this.#race(peers, region, question, time, endMs);
      if (typeof response === 'object') {
        if (!isLocal) this.#probe(region, question.maxStaleMs, response.version);
        return { response, region };
      }
      // The leader is one of the silent replicas, and would need a majority too. A busy machine may only have delayed their answers.
      if (response === 'silence' && time.remainingMs > maxReplicasMs) endMs = endOfShare();
      else if (directory.cache.find(key)?.region === region) break;
    }
    return undefined;
  }

  close(): void {
    this.#closing.abort(new Error('the client was closed'));
  }

  #order({ leader, region }: CachedRegion, { prefersLeader, turn }: ReplicaQuestion): metapb.Peer[] {
    const local = region.peers.filter((peer) => this.isLocal(peer));
    const others = local.length === 0 ? region.peers : region.peers.filter((peer) => !this.isLocal(peer));
    return [...local, ...this.session.distances.order(others, leader, turn, prefersLeader)];
  }

  /** Whether a replica lies in the client's own process. */
  isLocal(peer: metapb.Peer | undefined): boolean {
    return peer !== undefined && peer.storeId === this.#options.localStore?.storeId;
  }

  /** Asks each replica once the one before has refused or is late. The first answer counts. `silence`: the time is over, and none has refused. */
  #race(
    peers: readonly metapb.Peer[],
    region: metapb.Region,
    question: ReplicaQuestion,
    time: CallTime,
    endMs: number,
  ): Promise<kvrpcpb.NearbyReadResponse | 'silence' | undefined> {
    const { caller, directory, runtime } = this.#options;
    const { distances } = this.session;
    return new Promise((resolve, reject) => {
      const workload = caller?.admission.workload;
      const request = workload?.begin(workload.destinationOf(region, 'nearby reads'));
      let asked = 0;
      let open = 0;
      let isOver = false;
      let wasRefused = false;
      let timer: TimerHandle | undefined;
      let leave: (() => void) | undefined;
      const end = (response?: kvrpcpb.NearbyReadResponse, isLate = false): void => {
        if (request !== undefined && !isOver) workload?.end(request, response !== undefined);
        isOver = true;
        timer?.cancel();
        leave?.();
        resolve(response ?? (!wasRefused && isLate ? 'silence' : undefined));
      };
      const askNext = (): void => {
        timer?.cancel();
        const leftMs = endMs - runtime.clock.monotonicMs();
        const peer = peers[asked];
        if (peer === undefined || leftMs <= 0) {
          if (open === 0 || leftMs <= 0) end(undefined, leftMs <= 0);
          else timer = runtime.timers.after(leftMs, () => end(undefined, true));
          return;
        }
        asked += 1;
        open += 1;
        const position = asked;
        timer = runtime.timers.after(Math.min(distances.patienceMs(peer.storeId), Math.ceil(leftMs / 2)), () => {
          distances.doubt(peer.storeId);
          askNext();
        });
        const hear = (response: Heard): void => {
          open -= 1;
          if (isOver) return;
          wasRefused ||= response === 'refused';
          if (response !== undefined && response !== 'refused') end(response === 'rejected' ? undefined : response);
          else if (directory.cache.find(question.key)?.region !== region) end();
          else if (position === asked || open === 0) askNext();
        };
        this.#send(peer, region, question.build).then(hear, (error: unknown) => {
          reject(error);
          end();
        });
      };
      askNext();
      if (!isOver) leave = time.onEnd(() => end());
    });
  }

  /** Measures the stores, and has all replicas of a region keep their watermarks recent, so that they can answer when one fails. */
  #probe(region: metapb.Region, maxStaleMs: number, minVersion: bigint): void {
    const { distances } = this.session;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    const isReminderDue = nowMs >= (this.#remindAtMs.get(region) ?? nowMs);
    if (isReminderDue) this.#remindAtMs.set(region, nowMs + (renewalPeriodMs(maxStaleMs) * renewalsPerRead) / 2);
    const build = (context: kvrpcpb.Context) =>
      kvrpcpb.NearbyReadRequest.create({ context, maxStaleMs, minVersion, isProbe: true });
    for (const peer of region.peers) {
      const { storeId } = peer;
      if (distances.beginProbe(storeId, nowMs))
        void this.#send(peer, region, build).then(() => distances.endProbe(storeId));
      else if (isReminderDue) void this.#send(peer, region, build);
    }
  }

  async #send(peer: metapb.Peer, region: metapb.Region, build: ReplicaQuestion['build']): Promise<Heard> {
    const { channels, directory, runtime } = this.#options;
    const { distances, watermarks } = this.session;
    const { storeId } = peer;
    const request = build(
      kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer }),
      region,
    );
    const sentAt = momentOf(runtime.clock);
    const { kvReadNearby } = flotillapb.Transactions;
    const outcome = await channels.attempt(storeId, kvReadNearby, request, this.#closing.signal, maxReplicasMs);
    if (this.#closing.signal.aborted || outcome.type === 'refused') return 'rejected';
    if (outcome.type !== 'answered') {
      distances.doubt(storeId);
      // The store may be gone for good, and the region have another replica by now.
      directory.cache.doubt(region);
      return undefined;
    }
    const { response } = outcome;
    if (response.regionError !== undefined) {
      this.#learn(response.regionError, peer, region);
      return 'refused';
    }
    if (response.version > 0n) watermarks.note(response.watermark, sentAt, response.ageMs, request.maxStaleMs);
    const isSample = !response.hasWaited && (request.isProbe || request.get !== undefined);
    distances.noteAnswer(storeId, isSample ? runtime.clock.monotonicMs() - sentAt.monotonicMs : undefined);
    return response;
  }

  #learn(error: errorpb.Error, { storeId }: metapb.Peer, region: metapb.Region): void {
    const { channels, directory } = this.#options;
    const { cache } = directory;
    const leader = cache.find(region.startKey)?.leader;
    for (const current of error.epochNotMatch?.currentRegions ?? []) {
      cache.refresh(
        current,
        current.peers.find(({ id }) => id === leader?.id),
      );
    }
    if (error.storeNotMatch !== undefined) channels.doubt(storeId);
    if (error.epochNotMatch === undefined) this.session.distances.doubt(storeId);
    if (error.serverIsBusy === undefined) cache.doubt(region);
  }
}
