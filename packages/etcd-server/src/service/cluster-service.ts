import { type coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { type Call, type ServedMethod, unary } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { isSchedulerError } from '@flotilla/scheduler-client';
import { EtcdError, etcdError, grpcCode } from '../etcd-error.ts';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { listStores, type StoreDirectory } from './cluster-members.ts';

const { Cluster, Member } = etcdserverpb;

/** The dependencies of the service, beside the machine. */
export interface ClusterServiceOptions {
  readonly stores: StoreDirectory;
  readonly runtime: Runtime;
  /** Makes sure that every store knows of planned members. */
  readonly checkCapability: (signal: AbortSignal) => Promise<void>;
  readonly removeStore: RemoveStore | undefined;
}

/** Takes a store out for good. @throws {SchedulerError} with code `impossible` when too few would stay. */
export type RemoveStore = (storeId: number, signal: AbortSignal) => Promise<void>;

/**
 * etcd's service `Cluster`. The members are the stores of the cluster, which come and go by themselves. One that is added by a call
 * is a plan: it is listed as not started until a store with its address has joined.
 */
export function createClusterService(context: ServiceContext, options: ClusterServiceOptions): ServedMethod[] {
  const members = new MemberList(context, options);
  const header = () => context.headers.of();
  return [
    unary(Cluster.memberList, async (_request, call) => ({ header: header(), members: await members.read(call) })),
    unary(Cluster.memberAdd, async ({ peerURLs, isLearner }, call) => {
      checkUrls(peerURLs);
      const known = await members.read(call);
      if (known.some((one) => one.peerURLs.some((url) => peerURLs.includes(url)))) throw etcdError('peerUrlExists');
      if (isLearner && known.some((one) => one.isLearner)) throw etcdError('tooManyLearners');
      const ID = BigInt(options.runtime.random.integer(2 ** 32, 2 ** 52));
      const member = Member.create({ ID, peerURLs, isLearner });
      return { header: header(), member, members: await members.change(call, { put: member }) };
    }),
    unary(Cluster.memberRemove, async ({ ID }, call) => {
      if (!isStarted(await members.find(call, ID))) {
        return { header: header(), members: await members.change(call, { remove: { ID } }) };
      }
      if (options.removeStore === undefined) throw unsupported('this server cannot order the removal of a store');
      try {
        await options.removeStore(Number(ID), call.signal);
      } catch (error) {
        throw isSchedulerError(error, 'impossible') ? etcdError('tooFewStarted') : error;
      }
      return { header: header(), members: await members.read(call) };
    }),
    unary(Cluster.memberUpdate, async ({ ID, peerURLs }, call) => {
      checkUrls(peerURLs);
      const member = await members.find(call, ID);
      const isPlan = !isStarted(member);
      if (!isPlan && (peerURLs.length !== 1 || peerURLs[0] !== member.peerURLs[0])) {
        throw unsupported('a node’s address is what it is started with: --listen and --advertise');
      }
      const changed = isPlan ? members.change(call, { put: { ...member, peerURLs } }) : members.read(call);
      return { header: header(), members: await changed };
    }),
    unary(Cluster.memberPromote, async ({ ID }, call) => {
      throw etcdError((await members.find(call, ID)).isLearner ? 'learnerNotReady' : 'memberNotLearner');
    }),
  ];
}

/** Stores that are there, and members that are to come. */
class MemberList {
  readonly #calls: MachineCalls;
  readonly #options: ClusterServiceOptions;

  constructor(context: ServiceContext, options: ClusterServiceOptions) {
    this.#calls = new MachineCalls(context);
    this.#options = options;
  }

  async read(call: Call): Promise<etcdserverpb.Member[]> {
    const { runtime, stores } = this.#options;
    const anybody = { token: undefined, signal: call.signal };
    const [present, plan] = await Promise.all([
      listStores(stores, runtime.certificates === undefined ? 'http' : 'https', call.signal),
      this.#calls.query(anybody, { plan: {} }, 'plan'),
    ]);
    const urls = new Set(present.flatMap(({ peerURLs }) => peerURLs));
    return [...present, ...plan.members.filter(({ peerURLs }) => !peerURLs.some((url) => urls.has(url)))];
  }

  /** The member that an administrator asks for. */
  async find(call: Call, id: bigint): Promise<etcdserverpb.Member> {
    await this.#calls.query(call, { administration: {} }, 'administration');
    const member = (await this.read(call)).find(({ ID }) => ID === id);
    if (member === undefined) throw etcdError('memberNotFound');
    return member;
  }

  /** Changes what is planned and returns all members. */
  async change(call: Call, plan: Partial<coordinationpb.PlanChange>): Promise<etcdserverpb.Member[]> {
    await this.#options.checkCapability(call.signal);
    await this.#calls.command(call, { plan: { put: undefined, remove: undefined, ...plan } }, 'plan');
    return this.read(call);
  }
}

function isStarted({ name }: etcdserverpb.Member): boolean {
  return name !== '';
}

function checkUrls(urls: readonly string[]): void {
  const areUrls = urls.length > 0 && urls.every((url) => /^https?:\/\/[^/]+:\d+$/.test(url));
  if (!areUrls) throw etcdError('memberUrlsInvalid');
}

function unsupported(advice: string): EtcdError {
  return new EtcdError(grpcCode.unimplemented, `flotilla: ${advice}`);
}
