import { etcdserverpb } from '@flotilla/protocol';
import type { ServedMethod } from '@flotilla/rpc/server';
import { type Door, demandFor, type Rank } from '@flotilla/server/internal';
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
 * Lets the calls of etcd's clients pass the store's door, each connection as one client. A call waits for half of its timeout at most, so that
 * one that begins has time to end. A refused call gets etcd's "too many requests".
 */
export function behindDoor(methods: readonly ServedMethod[], door: Door): ServedMethod[] {
  return methods.map((served): ServedMethod => {
    const rank = ranks.get(served.method.path);
    if (served.type !== 'unary' || rank === undefined) return served;
    return {
      ...served,
      refusalOf: (call) =>
        door.visitorOf(call.connection ?? served).isTurnedAway(rank, machineRegionId) ? tooManyRequests : undefined,
      answer: (request, call) =>
        door.visitorOf(call.connection ?? served).run(demandFor(rank, machineRegionId, 0, request.length), {
          patienceMs: (call.timeoutMs ?? Number.POSITIVE_INFINITY) / 2,
          isUnpaced: call.timeoutMs !== undefined,
          sender: call,
          run: () => served.answer(request, call),
          refused,
        }),
    };
  });
}

/** One error for all refusals, which would otherwise each cost a stack trace. */
const tooManyRequests = etcdError('tooManyRequests');

function refused(): never {
  throw tooManyRequests;
}
