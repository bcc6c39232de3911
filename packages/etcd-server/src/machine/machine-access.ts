import { ClientError, type MachineClient, type MachineStream, RegionRefusalError } from '@flotilla/client';
import { coordinationpb, isBusyBy } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import type { Call } from '@flotilla/rpc/server';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { etcdError } from '../etcd-error.ts';
import { LocalReplica, type MachineKeys } from './local-replica.ts';

/** As long as etcd gives a request, with its default election timeout. */
const requestTimeoutMs = 7_000;

/** The dependencies of `MachineAccess`. */
export interface MachineAccessOptions {
  readonly store: RaftStoreHandle;
  readonly keys: MachineKeys;
  readonly runtime: Runtime;
  /** Reaches whichever replica can answer. Closed with the access. */
  readonly client: MachineClient;
}

/** The caller's abort signal; read only when the call waits, or goes to another store. */
type Patience = Pick<Call, 'signal'>;

/** The way to the coordination machine: this store's replica where it can answer, else another's. */
export class MachineAccess {
  readonly replica: LocalReplica;
  /** Commands that wait for their answer, and those that never got one. */
  readonly proposals = { pending: 0, failed: 0 };
  readonly #store: RaftStoreHandle;
  readonly #client: MachineClient;
  readonly #keys: MachineKeys;
  readonly #runtime: Runtime;

  constructor({ store, keys, runtime, client }: MachineAccessOptions) {
    this.replica = new LocalReplica(store, keys, runtime.clock);
    this.#store = store;
    this.#client = client;
    this.#keys = keys;
    this.#runtime = runtime;
  }

  /** Logs a command and returns the machine's answer. @throws {EtcdError} `timeout` when nobody knows whether it took effect. */
  async write(payload: Uint8Array, call?: Patience): Promise<Uint8Array> {
    this.proposals.pending += 1;
    try {
      const outcome = await this.replica.write(payload);
      if (outcome.type === 'answered') return outcome.answer;
      if (outcome.type === 'unknown') throw etcdError('timeout', { cause: outcome.error });
      // The caller has waited here once already, and the other members may have a leader by now.
      if (this.replica.isDeserted) throw etcdError('noLeader');
      return await this.#ask(payload, { isRead: false, signal: call?.signal });
    } catch (error) {
      this.proposals.failed += 1;
      throw error;
    } finally {
      this.proposals.pending -= 1;
    }
  }

  /** Answers a query linearizably. */
  async read(payload: Uint8Array, call?: Patience): Promise<Uint8Array> {
    const outcome = await this.replica.read(payload);
    if (outcome.type === 'answered') return outcome.answer;
    return this.#ask(payload, { isRead: true, signal: call?.signal });
  }

  /**
   * Answers a query with what this store's replica has, which may be old, but needs no other store; `undefined` where there is no
   * replica.
   */
  async readHere(payload: Uint8Array): Promise<Uint8Array | undefined> {
    const query = coordinationpb.Subscription.encode(coordinationpb.Subscription.create({ query: payload }));
    const outcome = this.#store.subscribe(this.#keys.start, query);
    if (outcome.type === 'refused') return undefined;
    const answer = await outcome.subscription.next();
    outcome.subscription.close();
    return answer;
  }

  /** Answers a query linearizably, unless this store's replica is cut off. Then the replica answers with what it has. */
  async readLastKnown(payload: Uint8Array, call?: Patience): Promise<Uint8Array> {
    return this.#readUnlessCutOff(payload, () => !this.replica.isLeaderless, call);
  }

  /** As `readLastKnown`, but a store with a replica never asks another store. A dump of that replica then has the answer's revision. */
  async readBeforeDump(payload: Uint8Array, call?: Patience): Promise<Uint8Array> {
    return this.#readUnlessCutOff(payload, () => this.replica.refresh() === undefined, call);
  }

  /** Answers a query that the leader alone can answer. */
  async readFromLeader(payload: Uint8Array, call?: Patience): Promise<Uint8Array> {
    return this.replica.isLeader
      ? this.read(payload, call)
      : this.#ask(payload, { isRead: true, signal: call?.signal });
  }

  /** Follows the machine at this store's replica, or at another where there is none. */
  follow(payload: Uint8Array, readPreference: 'any' | 'leader' = 'any'): MachineStream & { readonly isLocal: boolean } {
    const outcome = this.#store.subscribe(this.#keys.start, payload);
    if (outcome.type === 'refused') {
      const stream = this.#client.subscribe(payload, { readPreference });
      return { isLocal: false, next: () => stream.next(), close: () => stream.close() };
    }
    const { subscription } = outcome;
    return { isLocal: true, next: () => subscription.next(), close: () => subscription.close() };
  }

  async close(): Promise<void> {
    this.replica.close();
    await this.#client.close();
  }

  /** A replica also knows no leader just after its start and during an election. The replica may lack acknowledged writes then, so the read waits. */
  async #readUnlessCutOff(payload: Uint8Array, mayAskOthers: () => boolean, call?: Patience): Promise<Uint8Array> {
    const plan = { policy: retryPolicies.change, signal: call?.signal, timeoutMs: requestTimeoutMs };
    const answer = await poll(this.#runtime, plan, async () => {
      const outcome = await this.replica.read(payload);
      if (outcome.type === 'answered') return outcome.answer;
      if (mayAskOthers()) return this.#ask(payload, { isRead: true, signal: call?.signal });
      return this.replica.isCutOff ? this.readHere(payload) : undefined;
    });
    if (answer === undefined) throw etcdError('timeout');
    return answer;
  }

  async #ask(
    payload: Uint8Array,
    options: { readonly isRead: boolean; readonly signal?: AbortSignal | undefined },
  ): Promise<Uint8Array> {
    try {
      return await this.#client.call(payload, { ...options, readPreference: 'leader', timeoutMs: requestTimeoutMs });
    } catch (error) {
      throw errorOf(error);
    }
  }
}

/** Converts a failure of the routing client to an etcd error; other errors pass unchanged. */
function errorOf(cause: unknown): unknown {
  if (!(cause instanceof ClientError)) return cause;
  if (cause instanceof RegionRefusalError && isBusyBy(cause.regionError, 'diskFull')) {
    return etcdError('noSpace', { cause });
  }
  if (cause.reason === 'overloaded') return etcdError('tooManyRequests', { cause });
  if (cause.code === 'closed') return etcdError('stopped', { cause });
  if (cause.code === 'unavailable' || cause.code === 'regionError') return etcdError('noLeader', { cause });
  return etcdError('timeout', { cause });
}
