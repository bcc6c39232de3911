import { asBuffer, type CodedMethod, flotillapb, type raft_serverpb, schedulerpb } from '@flotilla/protocol';
import { fromWireMessage, isForwarded, type Message } from '@flotilla/raft';
import { RequestError } from '@flotilla/rpc';
import {
  type CallContext,
  decodeRequest,
  type GrpcService,
  type RequestStream,
  type ServiceMethod,
  type StreamServiceMethod,
  serveClientStream,
  serveMessages,
  serveUnary,
  type UnaryServiceMethod,
} from '@flotilla/rpc/server';
import { createSystemTimers, Deadline, isDialable, systemClock, untilAborted } from '@flotilla/runtime';
import type { Ancestry, SchedulerCore, SchedulerMember } from '@flotilla/scheduler';
import { leaderTrailers, memberAddress, SchedulerError } from '@flotilla/scheduler-client';
import type { Observable } from 'rxjs';
import { createOperatorService } from './operator-service.ts';
import { schedulerCalls } from './scheduler-call.ts';
import { createSchedulerService } from './scheduler-service.ts';
import { createSchedulingService } from './scheduling-service.ts';

const { Members, Operators, Scheduling } = flotillapb;
const { Scheduler } = schedulerpb;

/** Options for the services of a replicated scheduler. */
export interface MemberServicesOptions {
  /** This process's member, once it is open; calls that come before are refused as by one that does not lead. */
  readonly member: () => SchedulerMember | undefined;
  /** The scheduler, each time that this process begins to lead, and undefined when it no longer does. */
  readonly cores: Observable<SchedulerCore | undefined>;
  readonly context: CallContext;
  /** Fetches the member list from another process. Used while this process runs no member. */
  readonly askElsewhere?: () => Promise<KnownMembers | undefined>;
  /** Whether the other members have removed this process's member without telling it. */
  readonly isLeftOut?: () => boolean;
  /** Answers the card of another process; `undefined` while this one does not know its own state. */
  readonly introduce?: (card: flotillapb.NodeCard) => flotillapb.NodeCard | undefined;
  /** How many nodes have founded the cluster, until this process has seen it replicated. */
  readonly foundingNodes?: () => number;
  /** Hears of a member or a store of another cluster that calls this address. */
  readonly onStranger?: (clusterId: number) => void;
}

/** The scheduler's member list, as any process can report it. */
export interface KnownMembers {
  /** 0 while it is not known. */
  readonly clusterId: number;
  readonly members: readonly schedulerpb.Member[];
  readonly leader: schedulerpb.Member | undefined;
  readonly ancestry?: Pick<Ancestry, 'formerClusterIds'> | undefined;
  /** How far timestamps are ahead of the clock. */
  readonly timestampLeadMs?: number | undefined;
}

/** The longest delivery among members: the state of a very large cluster. */
const maxDeliveryBytes = 1024 * 1024 * 1024;
/** The longest that a refusal waits to learn which member leads. */
const hintWaitMs = 100;
const systemTime = { clock: systemClock, timers: createSystemTimers() };

/**
 * All services of a scheduler that has members, on any process of the cluster. The leading member serves; any other process ends calls
 * with `UNAVAILABLE` and names the one that leads, so that every address of the cluster leads to its scheduler. While the leader
 * changes, calls wait for the next one.
 */
export function createMemberServices(options: MemberServicesOptions): GrpcService[] {
  const { askElsewhere = async () => undefined, context, cores, isLeftOut = () => false, member, onStranger } = options;
  const known = async (): Promise<KnownMembers | undefined> => {
    const own = member();
    // The list of a removed member is never updated again.
    return own === undefined || own.isRemoved || isLeftOut() ? ((await askElsewhere()) ?? own) : own;
  };
  const named = (core: SchedulerCore) => ({ core, context, onStranger, member: { name: '', clientUrls: [] } });
  const leadership = { cores, known, whenLeaderChanged: () => member()?.whenLeaderChanged() };
  return [
    servedByLeader(Scheduler, { ...leadership, create: (core) => createSchedulerService(named(core)) }, [
      serveMembers(options, known),
    ]),
    servedByLeader(Operators, { ...leadership, create: (core) => createOperatorService({ core, context }) }),
    servedByLeader(Scheduling, { ...leadership, create: (core) => createSchedulingService({ core, context }) }),
    servedByLeader(Members, { ...leadership, create: (core) => createMembersService(core, member, context) }, [
      serveClientStream(Members.deliver, context, async (stream) => takeDelivery(await joinPieces(stream), options)),
      serveUnary(Members.deliverWhole, context, async ({ data }) => takeDelivery(asBuffer(data), options)),
      serveUnary(Members.introduce, context, async (card) => {
        const own = options.introduce?.(card);
        if (own === undefined) throw new RequestError('unavailable', 'this process is starting');
        return own;
      }),
    ]),
  ];
}

interface LeaderOptions {
  readonly cores: Observable<SchedulerCore | undefined>;
  readonly known: () => Promise<KnownMembers | undefined>;
  readonly whenLeaderChanged: () => Promise<void> | undefined;
  readonly create: (core: SchedulerCore) => GrpcService;
}

/** A service that is made anew for each scheduler that leads here; `own` methods are served always. */
function servedByLeader(
  methods: object,
  { cores, create, known, whenLeaderChanged }: LeaderOptions,
  own: readonly ServiceMethod[] = [],
): GrpcService {
  let current: GrpcService | undefined;
  let serving = new Map<string, ServiceMethod>();
  const follow = (core?: SchedulerCore): void => {
    const former = current;
    current = core === undefined ? undefined : create(core);
    serving = new Map(current?.methods.map((served) => [served.method.path, served]));
    // Streams end, and their clients open new ones where the leader is.
    former?.drain?.();
  };
  cores.subscribe({ next: follow, error: () => follow(), complete: () => follow() });
  const refuse = async (): Promise<never> => Promise.reject(refusalOf(await leaderHintOf(known())));
  const afterChange = <Result>(serve: () => Promise<Result>): Promise<Result> =>
    whenLeaderChanged()?.then(serve) ?? serve();
  const forward = (method: CodedMethod<unknown, unknown>): ServiceMethod => {
    const { path, requestStream, responseStream } = method;
    if (requestStream || responseStream) {
      return serveMessages(method, (stream) =>
        afterChange(() => (serving.get(path) as StreamServiceMethod | undefined)?.serve(stream) ?? refuse()),
      );
    }
    return {
      type: 'unary',
      method,
      answer: (bytes, call) =>
        afterChange(() => (serving.get(path) as UnaryServiceMethod | undefined)?.answer(bytes, call) ?? refuse()),
    };
  };
  const isForLeader = ({ path }: CodedMethod<unknown, unknown>) => !own.some(({ method }) => method.path === path);
  return {
    methods: [...Object.values(methods).filter(isForLeader).map(forward), ...own],
    drain: () => current?.drain?.(),
  };
}

/**
 * The leader's address, if it is known soon. A process without a member asks the leader that it knew last. When that one is lost, the
 * caller finds the next sooner by asking the other members.
 */
async function leaderHintOf(known: Promise<KnownMembers | undefined>): Promise<string | undefined> {
  using patience = new Deadline(systemTime, { timeoutMs: hintWaitMs });
  const list = await untilAborted(known, patience.signal).catch(() => undefined);
  return list?.leader && memberAddress(list.leader);
}

function refusalOf(address: string | undefined): RequestError {
  const details =
    address === undefined
      ? 'no member of the scheduler leads at this moment'
      : `this is not the leading member of the scheduler, which is at ${address}`;
  return new RequestError('unavailable', details, { trailers: leaderTrailers(address) });
}

function serveMembers({ context, foundingNodes }: MemberServicesOptions, ask: () => Promise<KnownMembers | undefined>) {
  return serveUnary(Scheduler.getMembers, context, async () => {
    const known = await ask();
    if (known === undefined || known.clusterId === 0) {
      throw new RequestError('unavailable', 'this process does not know its cluster yet');
    }
    const { ancestry, clusterId, leader, members, timestampLeadMs = 0 } = known;
    const formerClusterIds = ancestry?.formerClusterIds ?? [];
    return {
      header: { clusterId, error: undefined },
      members,
      leader,
      etcdLeader: undefined,
      formerClusterIds,
      timestampLeadMs,
      foundingNodes: foundingNodes?.() ?? 0,
    };
  });
}

/** The service `flotillapb.Members` of the member that leads, but for deliveries. */
function createMembersService(
  core: SchedulerCore,
  member: () => SchedulerMember | undefined,
  context: CallContext,
): GrpcService {
  const unary = schedulerCalls(core, context);
  const leading = (): SchedulerMember => {
    const found = member();
    if (found === undefined) throw new SchedulerError('unavailable', 'this member of the scheduler is not open');
    return found;
  };
  return {
    methods: [
      unary(Members.listMembers, async () => {
        return { members: leading().describeMembers() };
      }),
      unary(Members.addMember, async ({ address, ifNeeded, memberId, name }) => {
        if (!isDialable(address)) {
          throw new SchedulerError('invalidArgument', `address: ${JSON.stringify(address)} is not host:port`);
        }
        if (memberId > 0) {
          await leading().membership.moveMember(memberId, name, address);
          return { memberId, members: leading().members };
        }
        const invitation = await leading().membership.addMember(name, address, ifNeeded);
        return invitation === undefined ? {} : { memberId: invitation.memberId, members: invitation.members };
      }),
      unary(Members.removeMember, async ({ memberId }) => {
        await leading().membership.removeMember(memberId);
        return {};
      }),
    ],
  };
}

async function joinPieces({ requests }: RequestStream): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  let bytes = 0;
  for await (const request of requests) {
    const { data } = decodeRequest(Members.deliver.requestDeserialize, request);
    bytes += data.length;
    if (bytes > maxDeliveryBytes) throw new RequestError('resourceExhausted', `more than ${maxDeliveryBytes} bytes`);
    pieces.push(data);
  }
  return Buffer.concat(pieces);
}

function takeDelivery(delivery: Buffer, { member, onStranger }: MemberServicesOptions): raft_serverpb.Done {
  const { clusterId, messages } = decodeRequest(flotillapb.MemberDelivery.decode, delivery);
  const receiver = member();
  if (receiver === undefined) throw new RequestError('unavailable', 'this member of the scheduler is not open');
  if (clusterId !== receiver.clusterId) onStranger?.(clusterId);
  const isMessage = (message: Message | undefined): message is Message => message !== undefined;
  receiver.receive(
    clusterId,
    messages
      .map(fromWireMessage)
      .filter(isMessage)
      .filter((message) => !isForwarded(message)),
  );
  return {};
}
