// The coordination machine checks permissions itself, because only the machine knows which keys are attached to a lease. So the caller has
// to travel through the log. A user's bytes never get there: the call is decoded here, and encoded anew with the connection's user.
import { asBuffer, type Codec, coordinationpb, etcdserverpb, type flotillapb, machinepb } from '@flotilla/protocol';
import { collectionPrefix, groupOfKey, machineCollectionPrefix } from '@flotilla/region';
import { decodeRequest } from '@flotilla/rpc/server';
import { type Demand, spanOfKey } from '@flotilla/security';

/** The key prefix of the coordination machine, the only machine that checks its callers. */
const coordinationLetter = 'm'.charCodeAt(0);
/** The first byte of an answer that is a refusal. */
const errorTag = (1 << 3) | 2;
const membership: Demand = { type: 'area', area: 'coordination' };
const admin: Demand = { type: 'admin' };
const secretsRefusal = 'the key that signs logins and the hashes of passwords are given only to nodes of the cluster';

/** Who may set a field of a payload. The machine bounds the messages inside, and checks their keys, leases and accounts. */
type Sender =
  /** Whoever the machine allows: see `permission-check.ts` of the package `coordination`. */
  | 'machine'
  /** It tells secrets. */
  | 'node'
  /** The connection's user takes its place. */
  | 'replaced';

type Senders<Message> = Readonly<Record<keyof Message, Sender>>;

const commandFields: Senders<coordinationpb.Command> = {
  ...{ put: 'machine', deleteRange: 'machine', txn: 'machine', compact: 'machine', alarm: 'machine' },
  ...{ leaseGrant: 'machine', leaseRevoke: 'machine', purge: 'machine', expire: 'machine', configure: 'machine' },
  ...{ account: 'machine', plan: 'machine', restore: 'machine', caller: 'replaced' },
};

const queryFields: Senders<coordinationpb.Query> = {
  ...{ range: 'machine', txn: 'machine', watchProgress: 'machine', watchStart: 'machine', alarm: 'machine' },
  ...{ leaseTimeToLive: 'machine', leaseKeepAlive: 'machine', leaseLeases: 'machine' },
  ...{ account: 'machine', administration: 'machine', plan: 'machine', caller: 'replaced' },
  ...{ maxBytes: 'machine', withoutCount: 'machine', largeAnswer: 'machine' },
};

const accountQueryFields: Senders<coordinationpb.AccountQuery> = {
  ...{ status: 'machine', userGet: 'machine', userList: 'machine', roleGet: 'machine', roleList: 'machine' },
  ...{ login: 'node', tokenKey: 'node' },
};

const subscriptionFields: Senders<coordinationpb.Subscription> = { dump: 'node', accounts: 'node', query: 'machine' };

/** A caller who is not a node. */
export interface MachineGuard {
  /** `undefined` for root, who needs no permissions. */
  readonly user: string | undefined;
  /** Throws unless the caller has the permission. */
  readonly check: (demand: Demand) => void;
  readonly refuse: (reason: string) => never;
}

/** A call of a state machine as it is carried out for the caller. */
export function admitMachineCall(
  request: flotillapb.MachineCallRequest,
  guard: MachineGuard,
): flotillapb.MachineCallRequest {
  const isCoordination = request.key[0] === coordinationLetter;
  guard.check(isCoordination ? membership : demandOfOtherMachine(request));
  if (!isCoordination) return request;
  const { isRead, payload } = request;
  return { ...request, payload: isRead ? admitQuery(payload, guard) : admitCommand(payload, guard) };
}

/** A subscription to a state machine as it is carried out for the caller: a watch of keys, or a query. */
export function admitSubscription(
  request: flotillapb.MachineSubscribeRequest,
  guard: MachineGuard,
): flotillapb.MachineSubscribeRequest {
  const isCoordination = request.key[0] === coordinationLetter;
  guard.check(isCoordination ? membership : demandOfOtherMachine(request));
  if (!isCoordination) return request;
  const { Subscription } = coordinationpb;
  const { query } = admitted(decode(Subscription, request.payload), subscriptionFields, guard);
  if (query.length > 0)
    return { ...request, payload: Subscription.encode(Subscription.create({ query: admitQuery(query, guard) })) };
  const watch = decode(etcdserverpb.WatchCreateRequest, request.payload);
  const { key, rangeEnd } = watch;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const span = rangeEnd.length === 0 ? spanOfKey(key) : { start: key, end: isOpen ? undefined : rangeEnd };
  guard.check({ type: 'keys', area: 'coordination', access: 'read', ...span });
  return { ...request, payload: etcdserverpb.WatchCreateRequest.encode(watch) };
}

/** Whether the coordination machine has answered that the caller may not do that. */
export function isMachineRefusal(payload: Uint8Array): boolean {
  if (payload[0] !== errorTag) return false;
  return coordinationpb.Answer.decode(payload).error?.code === coordinationpb.ErrorCode.PermissionDenied;
}

/** The instances of a program's machine are granted as the keys of a collection are. Any other machine is for administrators. */
function demandOfOtherMachine({ key, payload }: Pick<flotillapb.MachineCallRequest, 'key' | 'payload'>): Demand {
  const group = groupOfKey(key);
  if (group === undefined) return admin;
  const { Describe, Query } = machinepb.RequestType;
  const { id, isForCommand, type } = decode(machinepb.Request, payload);
  const access = type === Query || (type === Describe && !isForCommand) ? 'read' : 'write';
  const granted = Buffer.concat([collectionPrefix(machineCollectionPrefix + group.name), Buffer.from(id)]);
  return { type: 'keys', area: 'collections', access, ...spanOfKey(granted) };
}

function admitCommand(payload: Uint8Array, guard: MachineGuard): Uint8Array {
  const { Command } = coordinationpb;
  return guard.user === undefined ? payload : Command.encode(admitted(decode(Command, payload), commandFields, guard));
}

function admitQuery(payload: Uint8Array, guard: MachineGuard): Uint8Array {
  const query = admitted(decode<coordinationpb.Query>(coordinationpb.Query, payload), queryFields, guard);
  if (query.account !== undefined) admitted(query.account, accountQueryFields, guard);
  return guard.user === undefined ? payload : coordinationpb.Query.encode(query);
}

/** Applies the rules of its fields to a message that was decoded here. */
function admitted<Message extends object>(
  message: Message,
  senders: NoInfer<Senders<Message>>,
  guard: MachineGuard,
): Message {
  const { refuse, user } = guard;
  const fields = message as Record<string, unknown>;
  for (const name in senders) {
    if (senders[name] === 'node' && fields[name] !== undefined) refuse(secretsRefusal);
    if (senders[name] !== 'replaced' || user === undefined) continue;
    fields[name] = coordinationpb.Caller.create({ user, loginRevision: Number.MAX_SAFE_INTEGER, isCertified: true });
  }
  return message;
}

function decode<Message>(codec: Pick<Codec<Message>, 'decode'>, bytes: Uint8Array): Message {
  return decodeRequest(codec.decode, asBuffer(bytes));
}
