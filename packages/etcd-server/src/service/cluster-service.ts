import { FramedStoreChannels } from '@flotilla/client';
import { etcdserverpb, flotillapb, type metapb, schedulerpb } from '@flotilla/protocol';
import { type Call, type ServedMethod, unary } from '@flotilla/rpc/server';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { isSchedulerError, type RosterFields, type SchedulerClient } from '@flotilla/scheduler-client';
import { EtcdError, type EtcdErrorName, etcdError, grpcCode } from '../etcd-error.ts';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { membersOf } from './cluster-members.ts';
import type { ClusterRoster, Roster } from './cluster-roster.ts';

const { Cluster } = etcdserverpb;
const { AddToRoster, PromoteInRoster, RemoveFromRoster, UpdateInRoster } = schedulerpb.RosterChange;
const { RosterRefusal } = schedulerpb;

/** The dependencies of the service, beside the machine. */
export interface ClusterServiceOptions {
  readonly roster: ClusterRoster;
  readonly schedulerClient: SchedulerClient;
  readonly store: { readonly storeId: number };
  readonly runtime: Runtime;
  readonly removeStore?: RemoveStore | undefined;
}

/** Takes a store out for good. @throws {SchedulerError} with code `impossible` when too few would stay. */
export type RemoveStore = (storeId: number, signal: AbortSignal) => Promise<void>;

const refusalErrors: Readonly<Record<number, EtcdErrorName>> = {
  [RosterRefusal.PeerUrlTaken]: 'peerUrlExists',
  [RosterRefusal.TooManyLearners]: 'tooManyLearners',
  [RosterRefusal.TooFewStarted]: 'tooFewStarted',
  [RosterRefusal.Unhealthy]: 'unhealthy',
  [RosterRefusal.LearnerNotReady]: 'learnerNotReady',
};

/** A member that does not answer within this time counts as lost for a change. etcdctl waits five seconds in all. */
const answerTimeoutMs = 3_000;
/** How long a call waits for the regions to follow a change. The change goes on after that. */
const changeTimeoutMs = 60_000;
const leaderlessTimeoutMs = 100;

/** etcd's service `Cluster`, over the scheduler's roster. A change is answered once it has taken effect in every raft group. */
export function createClusterService(context: ServiceContext, options: ClusterServiceOptions): ServedMethod[] {
  const { roster, runtime } = options;
  const changes = new MemberChanges(context, options);
  const answerOf = (known: Roster) => ({
    header: context.headers.of(),
    members: membersOf(known, runtime.certificates === undefined ? 'http' : 'https'),
  });
  return [
    unary(Cluster.memberList, async ({ linearizable }, { signal }) => {
      // A node that knows no leader expects no answer from the scheduler either.
      const patienceMs = context.machine.replica.isLeaderless ? leaderlessTimeoutMs : answerTimeoutMs;
      const recalled = linearizable ? undefined : await roster.readOrRecall(patienceMs);
      return answerOf(recalled ?? (await inEtcdsWords(roster.read(signal))));
    }),
    unary(Cluster.memberAdd, async (request, call) => {
      const { after, id } = await inEtcdsWords(changes.add(request, call));
      const answer = answerOf(after);
      return { ...answer, member: answer.members.find(({ ID }) => ID === BigInt(id)) };
    }),
    unary(Cluster.memberUpdate, async (request, call) => answerOf(await inEtcdsWords(changes.update(request, call)))),
    unary(Cluster.memberPromote, async ({ ID }, call) => answerOf(await inEtcdsWords(changes.promote(ID, call)))),
    unary(Cluster.memberRemove, async ({ ID }, call) => answerOf(await inEtcdsWords(changes.remove(ID, call)))),
  ];
}

/** The changes that an administrator asks for. Each resolves with the roster after it. */
class MemberChanges {
  readonly #calls: MachineCalls;
  readonly #options: ClusterServiceOptions;

  constructor(context: ServiceContext, options: ClusterServiceOptions) {
    this.#calls = new MachineCalls(context);
    this.#options = options;
  }

  async add(
    { isLearner, peerURLs }: etcdserverpb.MemberAddRequest,
    call: Call,
  ): Promise<{ after: Roster; id: number }> {
    checkUrls(peerURLs);
    const before = await this.#begin(call);
    const silentIds = await this.#findSilent(before, call);
    const id = await this.#options.schedulerClient.allocId(call.signal);
    const request = { change: AddToRoster, memberId: id, peerUrls: peerURLs, isLearner, silentIds };
    return { after: await this.#change(request, call), id };
  }

  async update({ ID, peerURLs }: etcdserverpb.MemberUpdateRequest, call: Call): Promise<Roster> {
    checkUrls(peerURLs);
    const before = await this.#begin(call);
    const { id, store } = requireMember(before, ID);
    if (store === undefined) return this.#change({ change: UpdateInRoster, memberId: id, peerUrls: peerURLs }, call);
    if (peerURLs.length === 1 && peerURLs[0]?.endsWith(`://${store.address}`)) return before;
    throw unsupported('a node’s address is what it is started with: --listen and --advertise');
  }

  async promote(ID: bigint, call: Call): Promise<Roster> {
    const before = await this.#begin(call);
    const { hasData, id, isLearner, store, votes } = requireMember(before, ID);
    // A voter is listed as a learner while it gets the data, and needs no promotion.
    const isJoining = before.isEtcdCluster && store !== undefined && !votes;
    if (!isLearner && !isJoining) throw etcdError('memberNotLearner');
    if (!hasData) throw etcdError('learnerNotReady');
    const request = { change: PromoteInRoster, memberId: id, silentIds: await this.#findSilent(before, call) };
    return this.#changeUntil(request, call, (after) => requireMember(after, ID).votes && !after.schedulerLacksVoters);
  }

  async remove(ID: bigint, call: Call): Promise<Roster> {
    const { removeStore, roster } = this.#options;
    const before = await this.#begin(call);
    const { id } = requireMember(before, ID);
    if (before.isStandIn) {
      if (removeStore === undefined) throw unsupported('this server cannot order the removal of a store');
      await removeStore(id, call.signal).catch((cause: unknown) => {
        throw isSchedulerError(cause, 'impossible') ? etcdError('tooFewStarted', { cause }) : cause;
      });
      return roster.read(call.signal);
    }
    const request = { change: RemoveFromRoster, memberId: id, silentIds: await this.#findSilent(before, call, id) };
    return this.#changeUntil(request, call, ({ members }) => members.every((member) => member.id !== id));
  }

  /** Checks that an administrator calls, and reads the roster. */
  async #begin(call: Call): Promise<Roster> {
    await this.#calls.query(call, { administration: {} }, 'administration');
    return this.#options.roster.read(call.signal);
  }

  async #change(request: RosterFields, { signal }: Call): Promise<Roster> {
    const after = await this.#options.roster.change(request, signal);
    const error = refusalErrors[after.refusal];
    if (error === undefined) return after;
    // Clients know etcd's errors by their exact text, which leaves no room for the reason.
    this.#options.runtime.logger.warn('a change of the members was refused', { reason: after.reason });
    throw etcdError(error);
  }

  /** Repeats a change until its effect shows. A repeated removal lets an emptied store go at once. */
  async #changeUntil(request: RosterFields, call: Call, isDone: (roster: Roster) => boolean): Promise<Roster> {
    const plan = { policy: retryPolicies.change, signal: call.signal, timeoutMs: changeTimeoutMs };
    const roster = await poll(this.#options.runtime, plan, async () => {
      const after = await this.#change(request, call);
      return isDone(after) && after;
    });
    if (roster === undefined) throw etcdError('timeout');
    return roster;
  }

  /** The started members of an etcd cluster that do not answer now. */
  async #findSilent({ isEtcdCluster, members }: Roster, { signal }: Call, exceptId?: number): Promise<number[]> {
    if (!isEtcdCluster) return [];
    const { runtime, schedulerClient, store: own } = this.#options;
    const asked = members.flatMap(({ id, store }) => (id === own.storeId || id === exceptId ? [] : (store ?? [])));
    const getStore = async (storeId: number) => asked.find(({ id }) => id === storeId);
    const channels = new FramedStoreChannels({
      schedulerClient: { clusterId: schedulerClient.clusterId, getStore },
      runtime,
    });
    const unlessItAnswers = async ({ address, id }: metapb.Store): Promise<number[]> => {
      if (address === '') return [id];
      const outcome = await channels.attempt(id, flotillapb.Admin.storeStatus, {}, signal, answerTimeoutMs);
      return outcome.type === 'answered' && outcome.response.store?.id === id ? [] : [id];
    };
    try {
      return (await Promise.all(asked.map(unlessItAnswers))).flat();
    } finally {
      channels.close();
    }
  }
}

function requireMember({ members }: Roster, ID: bigint): schedulerpb.RosterMember {
  const member = members.find(({ id }) => BigInt(id) === ID);
  if (member === undefined) throw etcdError('memberNotFound');
  return member;
}

/** Converts the failures of the scheduler that a caller can act on. */
async function inEtcdsWords<T>(task: Promise<T>): Promise<T> {
  try {
    return await task;
  } catch (cause) {
    if (isSchedulerError(cause, 'unavailable')) throw etcdError('timeout', { cause });
    if (!isSchedulerError(cause, 'impossible')) throw cause;
    throw new EtcdError(grpcCode.failedPrecondition, `flotilla: ${cause.message}`, { cause });
  }
}

/** The scheduler keeps the URLs, so their number and length are limited. */
function checkUrls(urls: readonly string[]): void {
  const areUrls =
    urls.length > 0 && urls.length <= 16 && urls.every((url) => /^https?:\/\/[^/]{1,255}:\d{1,5}$/.test(url));
  if (!areUrls) throw etcdError('memberUrlsInvalid');
}

function unsupported(advice: string): EtcdError {
  return new EtcdError(grpcCode.unimplemented, `flotilla: ${advice}`);
}
