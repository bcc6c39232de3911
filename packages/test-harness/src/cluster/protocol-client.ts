import type { AttemptOutcome, StoreChannels } from '@flotilla/client';
import { type CodedMethod, kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, prefixEnd } from '@flotilla/region';
import { silentLogger } from '@flotilla/runtime';
import { AccessList, type Grant } from '@flotilla/security';
import { CallGuard } from '@flotilla/server/call-guard';
import type { Admit } from './in-process-channels.ts';
import type { TestCluster } from './test-cluster.ts';

/** The real guard, for a user who has permissions on one collection and no others. */
export function userOf(
  cluster: TestCluster,
  collection: string,
  accesses: readonly ('read' | 'write')[] = ['read', 'write'],
): Admit {
  const start = collectionPrefix(collection);
  const span = { type: 'keys', area: 'collections', start, end: prefixEnd(start) } as const;
  const grants = accesses.map((access) => ({ ...span, access }));
  return userWith(cluster, `user of ${collection}`, grants);
}

/** The real guard, for a user with any grants. */
export function userWith(cluster: TestCluster, name: string, grants: readonly Grant[]): Admit {
  const access = new AccessList();
  access.replace(new Map([[name, grants]]));
  const guard = new CallGuard({ access, logger: silentLogger, nowMs: () => cluster.clock.clock.wallMs() });
  const caller = guard.callerWith({ type: 'user', name });
  return (path, request) => caller?.admit(path, request) ?? request;
}

/** Sends the published calls with any values, as a client in another language could. It makes one attempt, at the leader of the moment. */
export class ProtocolClient {
  readonly #cluster: TestCluster;
  readonly #channels: StoreChannels;

  constructor(cluster: TestCluster, name: string, admit?: Admit) {
    this.#cluster = cluster;
    this.#channels = cluster.transactionClientOptions(name, { admit }).channels as StoreChannels;
  }

  /** Sends a request to the region of a key of the cluster. */
  async send<Request, Response>(
    clusterKey: Uint8Array,
    method: CodedMethod<Request, Response>,
    fields: Partial<Request>,
    timeoutMs = 5_000,
  ): Promise<AttemptOutcome<Response>> {
    const { leader: peer, region } = this.#cluster.scheduler.getRegion(clusterKey) ?? {};
    if (peer === undefined || region === undefined) return { type: 'notSent', cause: new Error('no leader is known') };
    const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer });
    return this.sendTo(context, method, fields, timeoutMs);
  }

  /** Sends a request to the replica that a context names, whatever keys the request has. */
  sendTo<Request, Response>(
    context: kvrpcpb.Context,
    method: CodedMethod<Request, Response>,
    fields: Partial<Request>,
    timeoutMs = 5_000,
  ): Promise<AttemptOutcome<Response>> {
    const request = method.request.create({ ...fields, context });
    return this.#channels.attempt(context.peer?.storeId ?? 0, method, request, new AbortController().signal, timeoutMs);
  }
}
