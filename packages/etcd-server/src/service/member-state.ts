import { metapb } from '@flotilla/protocol';
import type { Call, ServedMethod } from '@flotilla/rpc/server';
import { poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { etcdError } from '../etcd-error.ts';
import type { LocalReplica } from '../machine/local-replica.ts';
import type { ClusterRoster } from './cluster-roster.ts';

/** The dependencies of `MemberStateReader`. */
export interface MemberStateOptions {
  readonly storeId: number;
  /** Whether the store runs as a member of etcd. */
  readonly holdsAllData?: boolean | undefined;
  readonly isFounding?: (() => boolean) | undefined;
  readonly replica: LocalReplica;
  readonly roster: ClusterRoster;
  readonly runtime: Runtime;
}

/** `joining`: the member lacks the data, or the vote that it is to have, or its new cluster is not replicated yet. `learner`: it has the data, and waits to be promoted. */
export type MemberState = 'joining' | 'learner' | 'voter';

/** As long as etcd gives a request, with its default election timeout. */
const holdBackMs = 7_000;
/** How long a probe waits for the scheduler. */
const probePatienceMs = 1_000;

/**
 * Whether this member is yet what an operator of etcd takes it for. Runbooks go on, and switch old members off, once a new member is healthy.
 * A node outside an etcd cluster need not have any data, and counts as a voter once its cluster is founded.
 */
export class MemberStateReader {
  readonly #options: MemberStateOptions;
  /** Whether the member has been a voter. Later changes of other members do not make it unhealthy. */
  #hasJoined = false;
  #isServing = false;

  constructor(options: MemberStateOptions) {
    this.#options = options;
  }

  /** Whether the member is one of an etcd cluster, and has no vote. */
  get isLearner(): boolean {
    return this.#options.roster.last?.isEtcdCluster === true && !this.#votes();
  }

  /** Asks the scheduler only while the member is no voter. */
  async read(): Promise<MemberState> {
    if (this.#isFounding) return 'joining';
    if (this.#judge() === 'voter') return 'voter';
    await this.#options.roster.readOrRecall(probePatienceMs);
    return this.#judge();
  }

  /** Makes single calls wait until the member first has the data, and a new cluster its replicas. `etcdctl endpoint health` is such a call. */
  holdBack(methods: readonly ServedMethod[]): readonly ServedMethod[] {
    if (this.#options.holdsAllData !== true && !this.#isFounding) return methods;
    return methods.map((served): ServedMethod => {
      if (served.type !== 'unary') return served;
      const { answer } = served;
      return {
        ...served,
        answer: (request, call) =>
          this.#isServing ? answer(request, call) : this.#whenServing(call).then(() => answer(request, call)),
      };
    });
  }

  get #isFounding(): boolean {
    return this.#options.isFounding?.() === true;
  }

  async #whenServing({ signal }: Call): Promise<void> {
    const serves = async (): Promise<boolean> =>
      !this.#isFounding && (this.#isServing || this.#votes() || (await this.read()) !== 'joining');
    const plan = { policy: retryPolicies.change, signal, timeoutMs: holdBackMs };
    if (!(await poll(this.#options.runtime, plan, serves))) throw etcdError('timeout');
    this.#isServing = true;
  }

  #judge(): MemberState {
    const { holdsAllData, replica, roster, storeId } = this.#options;
    const { last } = roster;
    if (holdsAllData !== true) return 'voter';
    if (last === undefined || this.#hasJoined) {
      if (this.#votes()) return 'voter';
      if (last === undefined) return 'joining';
    }
    const own = last.members.find(({ id }) => id === storeId);
    if (own?.isLearner) return own.hasData && replica.refresh() !== undefined ? 'learner' : 'joining';
    if (!last.isEtcdCluster) return 'voter';
    if (!own?.votes || last.schedulerLacksVoters || !this.#votes()) return 'joining';
    this.#hasJoined = true;
    return 'voter';
  }

  /** Whether this store has a replica of the coordination region that knows of its vote. */
  #votes(): boolean {
    const { replica, storeId } = this.#options;
    const own = replica.refresh()?.region?.peers.find((peer) => peer.storeId === storeId);
    return own !== undefined && own.role !== metapb.PeerRole.Learner;
  }
}
