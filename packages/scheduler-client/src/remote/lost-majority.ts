import type { schedulerpb } from '@flotilla/protocol';
import { askByAnyRoute } from '@flotilla/rpc/client';
import { Deadline, poll, type Runtime, retryPolicies } from '@flotilla/runtime';
import { memberAddresses } from '../member-address.ts';
import { resolveGrpcSchedulerClientConfig } from './grpc-client-config.ts';
import { SchedulerConnection } from './scheduler-connection.ts';

/** A scheduler of whose members at most half answer. */
export interface LostMajority {
  readonly clusterId: number;
  /** The addresses of the members that answer, and of the others. */
  readonly answering: readonly string[];
  readonly silent: readonly string[];
}

/** By the positions of the addresses that were asked; `undefined` for one that has not answered. */
type Answers = readonly (schedulerpb.GetMembersResponse | undefined)[];

/** How long members that seem silent are asked again while a node still names a leader. */
const doubtMs = 5_000;

/**
 * Asks the endpoints, and then the members that they name. Needs no leader. `undefined` if a majority answers, or nobody does.
 *
 * A node that names a leader has either not missed it yet, or the fault lies between this process and the members. Only time tells which.
 * When `signal` aborts, the result is that of the latest whole round.
 */
export async function findLostMajority(
  endpoints: readonly string[],
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<LostMajority | undefined> {
  using questions = new MemberQuestions(endpoints, runtime, signal);
  let lost: LostMajority | undefined;
  const isSettled = async (): Promise<boolean> => {
    const known = (await questions.askAll(endpoints, (answers) => answers.some(Boolean))).find(Boolean);
    if (known === undefined) {
      if (signal?.aborted !== true) lost = undefined;
      return true;
    }
    const isMajority = (answers: Answers): boolean => judgeMajority(known, answers) === undefined;
    const answers = await questions.askAll(memberAddresses(known.members), isMajority);
    if (signal?.aborted === true) return true;
    lost = judgeMajority(known, answers);
    return lost === undefined || known.leader === undefined;
  };
  await poll(runtime, { policy: retryPolicies.change, signal, timeoutMs: doubtMs }, isSettled).catch(
    (error: unknown) => {
      if (signal?.aborted !== true) throw error;
    },
  );
  return lost;
}

/** `answers` are those of the members that `known` lists, in their order. */
function judgeMajority(
  { header, leader, members }: schedulerpb.GetMembersResponse,
  answers: Answers,
): LostMajority | undefined {
  const clusterId = header?.clusterId ?? 0;
  const addresses = memberAddresses(members);
  const answering = addresses.filter((_, at) => answers[at]?.header?.clusterId === clusterId);
  // A sole member may advertise an address that does not work from here. Of an even number of members one need not vote.
  const isLed =
    leader !== undefined &&
    (addresses.length === 1 || (addresses.length % 2 === 0 && answering.includes(memberAddresses([leader])[0] ?? '')));
  if (isLed || 2 * answering.length > addresses.length) return undefined;
  return { clusterId, answering, silent: addresses.filter((address) => !answering.includes(address)) };
}

/** The cluster that each address names; `undefined` for an address that names none. Needs no leader. */
export async function clusterIdsAt(
  addresses: readonly string[],
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<(number | undefined)[]> {
  return (await clustersAt(addresses, runtime, signal)).map((cluster) => cluster?.clusterId);
}

/** A cluster as one of its processes describes it. */
export interface ClusterAt {
  readonly clusterId: number;
  /** The clusters that it was restored or recovered from. */
  readonly formerClusterIds: readonly number[];
  /** How many nodes are founding it; 0 once that is over. */
  readonly foundingNodes: number;
}

/** As `clusterIdsAt`, with more about each cluster. */
export async function clustersAt(
  addresses: readonly string[],
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<(ClusterAt | undefined)[]> {
  if (addresses.length === 0) return [];
  using questions = new MemberQuestions(addresses, runtime, signal);
  return (await questions.askAll(addresses)).map((answer) => {
    const { formerClusterIds = [], foundingNodes = 0, header } = answer ?? {};
    return header && { clusterId: header.clusterId, formerClusterIds, foundingNodes };
  });
}

/** What is left of a cluster at its addresses. A cluster must not be recovered while it runs or has a successor. */
export interface Survivors {
  /** The addresses at which the cluster still runs. */
  readonly running: readonly string[];
  /** An address of a cluster that was restored or recovered from it. */
  readonly successor: string | undefined;
  readonly silent: readonly string[];
}

/** Asks each of a cluster's addresses once what runs there. */
export async function findSurvivors(
  clusterId: number,
  known: readonly string[],
  runtime: Runtime,
  signal?: AbortSignal,
): Promise<Survivors> {
  const addresses = [...new Set(known)];
  const clusters = await clustersAt(addresses, runtime, signal);
  return {
    running: addresses.filter((_, at) => clusters[at]?.clusterId === clusterId),
    successor: addresses.find((_, at) => clusters[at]?.formerClusterIds.includes(clusterId)),
    silent: addresses.filter((_, at) => clusters[at] === undefined),
  };
}

/** Asks addresses for their cluster and its members, with short time limits. */
class MemberQuestions implements Disposable {
  readonly #connection: SchedulerConnection;
  readonly #runtime: Runtime;
  readonly #open: Deadline;

  constructor(endpoints: readonly string[], runtime: Runtime, signal: AbortSignal | undefined) {
    const config = resolveGrpcSchedulerClientConfig({ requestTimeoutMs: 1_500 });
    this.#connection = new SchedulerConnection(endpoints, runtime, config);
    this.#runtime = { ...runtime, links: this.#connection.links };
    this.#open = new Deadline(runtime, { signal });
  }

  /** Waits for no further address once the answers are enough, so that a member that hangs costs no time. */
  askAll(addresses: readonly string[], areEnough: (answers: Answers) => boolean = () => false): Promise<Answers> {
    const { signal } = this.#open;
    const answers = addresses.map((): Answers[number] => undefined);
    return new Promise((resolve, reject) => {
      const all = addresses.map(async (address, at) => {
        const ask = () => this.#connection.askMembers(address, signal);
        answers[at] = await askByAnyRoute({ address, ask, isAnswer: Boolean, signal }, this.#runtime);
        if (areEnough(answers)) resolve([...answers]);
      });
      Promise.all(all).then(() => resolve(answers), reject);
    });
  }

  [Symbol.dispose](): void {
    this.#open.end();
    this.#connection.close();
  }
}

/** A lost majority for people: what is wrong, and the next step. */
export function describeLostMajority({ answering, silent }: LostMajority): {
  readonly what: string;
  readonly todo: string;
} {
  const count = `${answering.length} of ${answering.length + silent.length}`;
  return {
    what: `The scheduler has no majority from here: ${count} members ${answering.length === 1 ? 'answers' : 'answer'}`,
    todo: adviceWithoutMajority(silent),
  };
}

/** The next step for one who does not reach the `silent` addresses. They may be serving, so it names no command that gives them up. */
export function adviceWithoutMajority(silent: readonly string[]): string {
  const nodes = `${silent.length === 1 ? 'node' : 'nodes'} at ${silent.join(' and ')}`;
  return (
    `This side may be cut off while the ${nodes} ${silent.length === 1 ? 'goes' : 'go'} on. Look from another node first, with its console or ` +
    'with flotilla status on its machine. Start what is really down again with the same data, and nothing is lost. For data that are gone ' +
    'for good, see "Quorum loss" in docs/recovery.md.'
  );
}
