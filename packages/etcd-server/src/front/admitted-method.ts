import { etcdserverpb } from '@flotilla/protocol';
import type { Call, ServedMethod } from '@flotilla/rpc/server';
import { type AdmissionController, callKinds, connectedClient, demandFor, type Rank } from '@flotilla/server';
import { etcdError } from '../etcd-error.ts';

const { KV, Lease } = etcdserverpb;

/** All keys of etcd's protocol lie in one region, whose id a member without a replica does not know. No region has this one. */
const machineRegionId = 0;

/** The renewal of leases, watches, locks that wait, and the calls of operators are not listed, and so never wait. */
const ranks = new Map<string, Rank>([
  [KV.range.path, 'read'],
  [KV.put.path, 'write'],
  [KV.deleteRange.path, 'write'],
  [KV.txn.path, 'write'],
  [Lease.leaseGrant.path, 'write'],
  [Lease.leaseRevoke.path, 'finishing'],
]);

/**
 * Lets the calls of etcd's clients pass admission, each connection as one client. A call waits for half of its timeout at most, so that
 * one that begins has time to end. A refused call gets etcd's "too many requests".
 */
export function withAdmission(methods: readonly ServedMethod[], admission: AdmissionController): ServedMethod[] {
  return methods.map((served): ServedMethod => {
    const rank = ranks.get(served.method.path);
    if (served.type !== 'unary' || rank === undefined) return served;
    const kind = callKinds.get(served.method.path);
    const tenantOf = (call: Call) => admission.tenantOf(call.connection ?? served, () => clientOf(call));
    return {
      ...served,
      refusalOf(call) {
        const tenant = tenantOf(call);
        if (!tenant.isTurnedAway(rank, machineRegionId)) return undefined;
        tenant.bookRefusal(kind, unread);
        return tooManyRequests;
      },
      answer: (request, call) =>
        tenantOf(call).run(demandFor(rank, machineRegionId, 0, request.length), {
          patienceMs: (call.timeoutMs ?? Number.POSITIVE_INFINITY) / 2,
          isUnpaced: call.timeoutMs !== undefined,
          sender: call,
          kind,
          request,
          run: () => served.answer(request, call),
          refused,
        }),
    };
  });
}

/** etcd's protocol has no way to tell a name or a process. */
function clientOf({ address, commonName, identity }: Call) {
  const user = identity?.type === 'user' ? identity.name : commonName;
  return { ...connectedClient({ address, user }), name: 'etcd client' };
}

/** Stands for a request that is refused before it is read. */
const unread = new Uint8Array(0);

/** One error for all refusals, which would otherwise each cost a stack trace. */
const tooManyRequests = etcdError('tooManyRequests');

function refused(): never {
  throw tooManyRequests;
}
