// One snapshot, read at the nearest replicas.
//
// The snapshot's timestamp is open until its first answer. The client proposes one, and the replica takes that or names another that is recent
// enough. From then on the timestamp is fixed: a replica that has not reached it waits, and the leader reads at it where no replica can.
import type { CallOptions } from '@flotilla/client';
import type { RegionAnswer, RegionResponse } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb, type MethodDefinition, type metapb, tinykvpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { laterOf, momentOf } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import type { ReplicaAnswer } from '../nearby/nearby-replicas.ts';
import type { ReadScope } from '../nearby/read-floor.ts';
import { noteAnswer } from '../nearby/seen-answers.ts';
import { CallTime } from '../time/call-time.ts';

type Build<Request> = (context: kvrpcpb.Context, region: metapb.Region) => Request;

/** The field of a nearby read that takes each method's request, by path. */
const fields = new Map<string, 'get' | 'scan' | 'count'>([
  [tinykvpb.TinyKv.kvGet.path, 'get'],
  [tinykvpb.TinyKv.kvScan.path, 'scan'],
  [flotillapb.Transactions.kvVisitEntries.path, 'count'],
]);

/** Versions are kept for ten seconds at least. A snapshot for several requests begins no earlier than this, unless there is no later one. */
const safeAgeMs = 5_000;
/** The most that a request's field takes: 49 days. */
const mostStaleMs = 2 ** 32 - 1;

/** A snapshot that is at most `maxStaleMs` old when it is made, and not older than what its client has seen. */
export class NearbySnapshot {
  /** 0 until it is fixed. Invariant: the scheduler has given it out, or a later one, so that a leader may read at it. */
  version = 0n;
  readonly #deps: ClientDependencies;
  readonly #maxStaleMs: number;
  readonly #preferredAgeMs: number;
  readonly #turn: number;
  #minVersion: bigint;
  /** The doubts of the client's floor that this snapshot has to clear; 0 for none. */
  #doubts: number;
  #proposed: bigint;
  /** Whether the snapshot must not show what is committed from now on. It then lies at `#proposed` or before, unless that is collected. */
  #isTaken = false;

  constructor(deps: ClientDependencies, maxStaleMs: number, scope: ReadScope) {
    const { floor, watermarks } = deps.nearby.session;
    this.#deps = deps;
    this.#maxStaleMs = Math.min(Math.floor(maxStaleMs), mostStaleMs);
    const isOneRequest = scope.type === 'entries' && scope.keys.length === 1;
    this.#preferredAgeMs = isOneRequest ? this.#maxStaleMs : Math.min(this.#maxStaleMs, safeAgeMs);
    this.#turn = deps.nearby.nextTurn();
    this.#minVersion = floor.of(scope);
    this.#doubts = floor.isInDoubt ? floor.doubts : 0;
    const ageMs = Math.min(this.#maxStaleMs, safeAgeMs);
    const known = floor.isInDoubt ? 0n : watermarks.propose(momentOf(deps.runtime.clock), this.#maxStaleMs, ageMs);
    this.#proposed = known === 0n ? 0n : laterOf(known, this.#minVersion);
  }

  /** The version, or the one that a taken snapshot will propose at its first read; else 0. */
  get likelyVersion(): bigint {
    return this.version === 0n && this.#isTaken ? this.#proposed : this.version;
  }

  /** Whether replicas answer a method. */
  static takes({ path }: { readonly path: string }): boolean {
    return fields.has(path);
  }

  /** Keeps later commits out of a snapshot that is read later. This makes no call if the client knows a timestamp that will do. */
  async take(time: CallTime): Promise<void> {
    const { lastKey, session } = this.#deps.nearby;
    if (this.#proposed === 0n || this.#proposed > session.watermarks.latest) {
      const answer = lastKey && (await this.#askReplicas(lastKey, () => ({}), time));
      this.#proposed = answer?.response.version ?? (await this.#freshTimestamp(time));
      this.#clearDoubts(this.#proposed);
    }
    this.#isTaken = true;
  }

  /** Sends a read to the replicas of a key's region, and else to its leader. */
  async read<Request, Response extends RegionResponse>(
    name: string,
    key: Uint8Array,
    method: MethodDefinition<Request, Response>,
    build: Build<Request>,
    options: CallOptions & { readonly sinceMs?: number | undefined },
  ): Promise<RegionAnswer<Response>> {
    const time = new CallTime(this.#deps, options, undefined, options.sinceMs);
    const answer = await this.readNearby(key, method, build, time);
    if (answer !== undefined) return answer;
    if (this.version === 0n) this.#fix(this.#isTaken ? this.#proposed : await this.#freshTimestamp(time));
    const atVersion: Build<Request> = (context, region) => ({ ...build(context, region), version: this.version });
    return this.#deps.requests.byClusterKey(name, key, method, atVersion, options);
  }

  /** Resolves with `undefined` if the read is left to the leader. */
  async readNearby<Request, Response extends RegionResponse>(
    key: Uint8Array,
    method: MethodDefinition<Request, Response>,
    build: Build<Request>,
    time: CallTime,
  ): Promise<RegionAnswer<Response> | undefined> {
    const field = fields.get(method.path);
    assert(field !== undefined, 'replicas are asked only what they answer');
    let request!: Request;
    const readOf = (context: kvrpcpb.Context, region: metapb.Region) => {
      request = build(context, region);
      return { [field]: request };
    };
    while (true) {
      const answer = await this.#askReplicas(key, readOf, time);
      const response = answer?.response[field] as Response | undefined;
      if (answer === undefined || response === undefined) return undefined;
      const { version } = answer.response;
      this.#fix(version);
      // Another read was answered first, at another timestamp.
      if (version !== this.version) continue;
      noteAnswer(this.#deps.nearby.session.floor, method, { ...request, version }, response);
      return { response, region: answer.region };
    }
  }

  #askReplicas(
    key: Uint8Array,
    readOf: Build<Partial<kvrpcpb.NearbyReadRequest>>,
    time: CallTime,
  ): Promise<ReplicaAnswer | undefined> {
    const { nearby } = this.#deps;
    const maxStaleMs = this.#maxStaleMs;
    const build = (context: kvrpcpb.Context, region: metapb.Region) => {
      const isFixed = this.version > 0n;
      return kvrpcpb.NearbyReadRequest.create({
        context,
        maxStaleMs,
        preferredAgeMs: this.#preferredAgeMs,
        minVersion: this.#minVersion,
        version: isFixed ? this.version : this.#proposed,
        isFixed,
        needsFresh: this.#doubts > 0,
        ...readOf(context, region),
      });
    };
    const prefersLeader =
      this.#doubts > 0 || laterOf(this.#minVersion, this.version) > nearby.session.watermarks.latest;
    return nearby.ask({ key, turn: this.#turn, prefersLeader, maxStaleMs, build }, time);
  }

  #freshTimestamp(time: CallTime): Promise<bigint> {
    return time.timestamp(this.#deps.timestamps);
  }

  /** The first timestamp counts. */
  #fix(version: bigint): void {
    if (this.version > 0n) return;
    this.version = version;
    this.#clearDoubts(version);
  }

  #clearDoubts(version: bigint): void {
    if (this.#doubts === 0) return;
    this.#deps.nearby.session.floor.clearDoubts(this.#doubts, version);
    this.#minVersion = version;
    this.#doubts = 0;
  }
}
