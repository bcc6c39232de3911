import { coordinationpb, etcdserverpb, type flotillapb, WireError, Writer } from '@flotilla/protocol';
import { RequestError } from '@flotilla/rpc';
import { type Demand, spanOfKey } from '@flotilla/security';

/** The key prefix of the coordination machine, the only machine that checks its callers. */
const coordinationLetter = 'm'.charCodeAt(0);
/** The protobuf tag of the caller in `coordinationpb.Command` and `coordinationpb.Query`. */
const callerTag = (100 << 3) | 2;
/** The first byte of an answer that is a refusal. */
const errorTag = (1 << 3) | 2;
const membership: Demand = { type: 'area', area: 'coordination' };
const admin: Demand = { type: 'admin' };

type Check = (demand: Demand) => void;

/**
 * Adds the user's name to a call of a state machine. The machine checks permissions, because it knows which keys are
 * attached to a lease.
 */
export function admitMachineCall(
  request: flotillapb.MachineCallRequest,
  user: string,
  check: Check,
): flotillapb.MachineCallRequest {
  check(request.key[0] === coordinationLetter ? membership : admin);
  return { ...request, payload: withCaller(request.payload, user) };
}

/** A user's subscription to a state machine: a watch of keys, a query, or what only administrators may read. */
export function admitSubscription(
  request: flotillapb.MachineSubscribeRequest,
  user: string,
  check: Check,
): flotillapb.MachineSubscribeRequest {
  const { accounts, dump, query } = decode(coordinationpb.Subscription.decode, request.payload);
  if (request.key[0] !== coordinationLetter || accounts !== undefined || dump !== undefined) {
    check(admin);
    return request;
  }
  check(membership);
  if (query.length > 0) {
    const subscription = coordinationpb.Subscription.create({ query: withCaller(query, user) });
    return { ...request, payload: coordinationpb.Subscription.encode(subscription) };
  }
  const { key, rangeEnd } = decode(etcdserverpb.WatchCreateRequest.decode, request.payload);
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const span = rangeEnd.length === 0 ? spanOfKey(key) : { start: key, end: isOpen ? undefined : rangeEnd };
  check({ type: 'keys', area: 'coordination', access: 'read', ...span });
  return request;
}

/** Whether the coordination machine has answered that the caller may not do that. */
export function isMachineRefusal(payload: Uint8Array): boolean {
  if (payload[0] !== errorTag) return false;
  return coordinationpb.Answer.decode(payload).error?.code === coordinationpb.ErrorCode.PermissionDenied;
}

/** Appends the caller to an encoded call. If a field occurs twice, the last one counts. */
function withCaller(payload: Uint8Array, user: string): Uint8Array {
  const loginRevision = Number.MAX_SAFE_INTEGER;
  const caller = coordinationpb.Caller.create({ user, loginRevision, isCertified: true });
  const field = Writer.create().uint32(callerTag).bytes(coordinationpb.Caller.encode(caller)).finish();
  return Buffer.concat([payload, field]);
}

function decode<T>(decoder: (bytes: Uint8Array) => T, bytes: Uint8Array): T {
  try {
    return decoder(bytes);
  } catch (cause) {
    if (cause instanceof WireError) throw new RequestError('invalidArgument', `payload: ${cause.message}`, { cause });
    throw cause;
  }
}
