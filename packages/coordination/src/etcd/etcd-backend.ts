import { etcdserverpb, type MethodDefinition } from '@flotilla/protocol';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { BackendError, isBackendError } from '../backend/backend-error.ts';
import type {
  BackendLocation,
  CallOptions,
  CoordinationBackend,
  LeaseGrant,
  LeaseRequest,
  LeaseStatus,
} from '../backend/coordination-backend.ts';
import type {
  DeleteRequest,
  DeleteResult,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  TransactionRequest,
  TransactionResult,
} from '../backend/transaction.ts';
import type { Watch, WatchRequest } from '../backend/watch.ts';
import {
  fromWireDelete,
  fromWirePut,
  fromWireRange,
  fromWireTransaction,
  isReadOnlyTransaction,
  plainBytes,
  revisionOf,
  toWireDelete,
  toWirePut,
  toWireRangeRequest,
  toWireTransaction,
  toWireWatch,
} from '../backend/wire-message.ts';
import { type CallTraits, keepAliveCall, unaryCall } from './etcd-call.ts';
import { EtcdConnection } from './etcd-connection.ts';
import { type EtcdBackendOptions, type EtcdLocation, etcdSettings } from './etcd-options.ts';
import { EtcdWatch } from './etcd-watch.ts';
import { EtcdWatchStreams } from './etcd-watch-streams.ts';

const { KV, Lease } = etcdserverpb;
const once = { repeatable: false } as const;
const repeatable = { repeatable: true } as const;
/** The key that `ping` reads from a quorum; its value is ignored. */
const anyKey = new TextEncoder().encode('health');

/**
 * A backend on an etcd cluster of version 3.4 or later. Connects when it is first used; `ping` finds out whether that works.
 *
 * @throws {BackendError} `invalidArgument` for options that cannot be used.
 */
export function openEtcdBackend(options: EtcdBackendOptions): CoordinationBackend {
  const { runtime, ...location } = options;
  return new EtcdBackend(location, runtime);
}

class EtcdBackend implements CoordinationBackend {
  readonly name: string;
  readonly #location: EtcdLocation;
  readonly #connection: EtcdConnection;
  readonly #streams: EtcdWatchStreams;
  readonly #watches = new Set<EtcdWatch>();

  constructor(location: EtcdLocation, runtime: Runtime) {
    const settings = etcdSettings(location);
    this.name = `etcd ${settings.addresses.join(',')}`;
    this.#location = location;
    this.#connection = new EtcdConnection(settings, runtime);
    this.#streams = new EtcdWatchStreams(this.#connection);
  }

  /** Holds the password; on the prototype, so that whoever logs the backend does not log it. */
  get location(): BackendLocation {
    return { type: 'etcd', options: this.#location };
  }

  async range(request: RangeRequest, options?: CallOptions): Promise<RangeResult> {
    const traits = { repeatable: true, leaderless: request.serializable };
    const response = this.#call(KV.range, toWireRangeRequest(request), traits, options);
    return fromWireRange(await this.#withCompactRevision(response, request.key));
  }

  async put(request: PutRequest, options?: CallOptions): Promise<PutResult> {
    if (request.keepValue === true && request.value !== undefined) throw invalid('keepValue goes without a value');
    if (request.keepLease === true && (request.leaseId ?? 0n) !== 0n) throw invalid('keepLease goes without a lease');
    return fromWirePut(await this.#call(KV.put, toWirePut(request), once, options));
  }

  async delete(request: DeleteRequest, options?: CallOptions): Promise<DeleteResult> {
    return fromWireDelete(await this.#call(KV.deleteRange, toWireDelete(request), once, options));
  }

  async transact(request: TransactionRequest, options?: CallOptions): Promise<TransactionResult> {
    const traits = { repeatable: isReadOnlyTransaction(request) };
    const response = this.#call(KV.txn, toWireTransaction(request), traits, options);
    return fromWireTransaction(await this.#withCompactRevision(response, anyKey));
  }

  async compact(revision: bigint, options?: CallOptions): Promise<void> {
    await this.#withCompactRevision(this.#call(KV.compact, { revision, physical: false }, once, options), anyKey);
  }

  async grantLease({ ttlMs, leaseId }: LeaseRequest, options?: CallOptions): Promise<LeaseGrant> {
    if (!(ttlMs >= 1)) throw invalid('ttlMs: must be at least 1');
    if (leaseId !== undefined && leaseId <= 0n) throw invalid('leaseId: must be above 0');
    const request = { TTL: BigInt(Math.ceil(ttlMs / 1000)), ID: leaseId ?? 0n };
    const response = await this.#call(Lease.leaseGrant, request, once, options);
    return { leaseId: response.ID, ttlMs: Number(response.TTL) * 1000, revision: revisionOf(response) };
  }

  async keepLeaseAlive(leaseId: bigint, options?: CallOptions): Promise<number> {
    const response = await this.#connection.call(keepAliveCall(leaseId), options);
    const seconds = Number(response.TTL);
    if (seconds <= 0) throw leaseNotFound(leaseId);
    return seconds * 1000;
  }

  async revokeLease(leaseId: bigint, options?: CallOptions): Promise<void> {
    await this.#call(Lease.leaseRevoke, { ID: leaseId }, once, options);
  }

  async leaseStatus(leaseId: bigint, options?: CallOptions & { readonly keys?: boolean }): Promise<LeaseStatus> {
    const request = { ID: leaseId, keys: options?.keys === true };
    const { TTL, grantedTTL, keys } = await this.#call(Lease.leaseTimeToLive, request, repeatable, options);
    if (TTL < 0n) throw leaseNotFound(leaseId);
    return {
      leaseId,
      grantedTtlMs: Number(grantedTTL) * 1000,
      remainingMs: Number(TTL) * 1000,
      keys: keys.map(plainBytes),
    };
  }

  async leases(options?: CallOptions): Promise<readonly bigint[]> {
    const { leases } = await this.#call(Lease.leaseLeases, {}, repeatable, options);
    return leases.map(({ ID }) => ID);
  }

  watch(request: WatchRequest, options?: { readonly signal?: AbortSignal | undefined }): Watch {
    const watch = new EtcdWatch(this.#connection, this.#streams, request, options?.signal, (signal) =>
      this.#currentRevision(request.key, signal),
    );
    this.#watches.add(watch);
    void watch.ended.then(() => this.#watches.delete(watch));
    return watch;
  }

  async ping(options?: CallOptions): Promise<void> {
    try {
      await this.range({ key: anyKey, countOnly: true }, options);
    } catch (error) {
      // A quorum has agreed that this user may not read it.
      if (!isBackendError(error, 'permissionDenied')) throw error;
    }
  }

  async close(): Promise<void> {
    this.#connection.close();
    await Promise.all([...this.#watches].map((watch) => watch.close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #call<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    traits: CallTraits,
    options: CallOptions | undefined,
  ): Promise<Response> {
    return this.#connection.call(unaryCall(method, request, traits), options);
  }

  async #currentRevision(key: Uint8Array, signal: AbortSignal): Promise<bigint> {
    return (await this.range({ key, countOnly: true }, { signal })).revision;
  }

  /** etcd says that a revision is compacted, but not up to where; a watch from the beginning is told. */
  async #withCompactRevision<Response>(response: Promise<Response>, key: Uint8Array): Promise<Response> {
    try {
      return await response;
    } catch (error) {
      if (!(error instanceof BackendError) || error.code !== 'compacted') throw error;
      const revision = await this.#compactRevision(key).catch(() => undefined);
      if (revision === undefined) throw error;
      throw new BackendError('compacted', error.message, { cause: error.cause, revision });
    }
  }

  async #compactRevision(key: Uint8Array): Promise<bigint | undefined> {
    const { closing, runtime, settings } = this.#connection;
    using deadline = new Deadline(runtime, { signal: closing, timeoutMs: settings.requestTimeoutMs });
    const subscription = await this.#streams.subscribe(toWireWatch({ key }, 1n), deadline.signal);
    try {
      for (;;) {
        const delivery = await untilAborted(subscription.take(), deadline.signal);
        if (delivery.type !== 'response') return undefined;
        if (delivery.response.compactRevision > 0n) return delivery.response.compactRevision;
      }
    } finally {
      subscription.leave();
    }
  }
}

function invalid(message: string): BackendError {
  return new BackendError('invalidArgument', message);
}

function leaseNotFound(leaseId: bigint): BackendError {
  return new BackendError('leaseNotFound', `lease ${leaseId.toString(16)} is not there`);
}
