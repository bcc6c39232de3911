import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { type Call, type CallStream, type ServedMethod, streamed, unary } from '@flotilla/rpc/server';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import type { EtcdError } from '../etcd-error.ts';
import { readInPieces } from '../machine/large-read.ts';
import { MachineRefusal } from '../machine/machine-answer.ts';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';

const { Lease } = etcdserverpb;
/** Renewals of one stream that may be under way at once. */
const mostRenewals = 256;

/** etcd's service `Lease`. */
export function createLeaseService(context: ServiceContext, timers: Runtime['timers']): ServedMethod[] {
  const calls = new MachineCalls(context);
  return [
    unary(Lease.leaseGrant, async (request, call) => {
      const answer = await calls.command(call, { leaseGrant: request }, 'leaseGrant');
      return { ...answer, header: calls.headerOf(answer) };
    }),
    unary(Lease.leaseRevoke, async (request, call) => {
      return { header: calls.headerOf(await calls.command(call, { leaseRevoke: request }, 'leaseRevoke')) };
    }),
    {
      type: 'unary',
      method: Lease.leaseTimeToLive,
      answer: async (bytes, call) => {
        const { request, response } = Lease.leaseTimeToLive;
        const leaseTimeToLive = request.decode(bytes);
        const times = async (): Promise<Uint8Array> => {
          const query = { leaseTimeToLive: { ...leaseTimeToLive, keys: false } };
          return response.encode({
            ...(await calls.query(call, query, 'leaseTimeToLive', 'leader')),
            header: undefined,
          });
        };
        const ask = (query: Uint8Array) => context.machine.readFromLeader(query, call);
        return readInPieces(context, await calls.encodeQuery(call, { leaseTimeToLive }), ask, call, times);
      },
    },
    {
      type: 'unary',
      method: Lease.leaseLeases,
      answer: async (bytes, call) => {
        const leaseLeases = Lease.leaseLeases.request.decode(bytes);
        const ask = (query: Uint8Array) => context.machine.read(query, call);
        return readInPieces(context, await calls.encodeQuery(call, { leaseLeases }), ask, call);
      },
    },
    streamed(Lease.leaseKeepAlive, (stream) => keepAlive(calls, stream, timers)),
  ];
}

type KeepAliveStream = CallStream<etcdserverpb.LeaseKeepAliveRequest, etcdserverpb.LeaseKeepAliveResponse>;

/** Renews leases as fast as they come: one that is slow holds back no other. */
async function keepAlive(calls: MachineCalls, stream: KeepAliveStream, timers: Runtime['timers']): Promise<void> {
  const underWay = new Set<Promise<void>>();
  let failure: EtcdError | undefined;
  for await (const request of stream.requests) {
    const renewal = renew(calls, stream, request, timers)
      .then((response) => stream.send(response))
      .catch((error: EtcdError) => {
        failure ??= error;
        stream.fail(error);
      })
      .finally(() => underWay.delete(renewal));
    underWay.add(renewal);
    if (underWay.size >= mostRenewals) await Promise.race(underWay);
  }
  await Promise.all(underWay);
  if (failure !== undefined) throw failure;
}

async function renew(
  calls: MachineCalls,
  call: Call,
  request: etcdserverpb.LeaseKeepAliveRequest,
  timers: Runtime['timers'],
): Promise<etcdserverpb.LeaseKeepAliveResponse> {
  return poll({ timers }, { policy: retryPolicies.change, signal: call.signal }, async () => {
    try {
      const answer = await calls.query(call, { leaseKeepAlive: request }, 'leaseKeepAlive', 'leader');
      return { ...answer, header: calls.headerOf(answer) };
    } catch (error) {
      const isEnding = error instanceof MachineRefusal && error.reason === coordinationpb.ErrorCode.LeaseExpiring;
      if (!isEnding) throw error;
      return undefined;
    }
  });
}
