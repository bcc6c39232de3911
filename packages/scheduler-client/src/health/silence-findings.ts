// The findings about what does not answer. Silence alone does not tell on which side the fault lies. So a command that gives a store up is
// offered only if the scheduler, which speaks for a majority, answers and misses that store too.
import { adviceWithoutMajority, describeLostMajority } from '../remote/lost-majority.ts';
import type { ClusterCondition, StoreCondition } from './cluster-condition.ts';
import { counted, type Finding } from './finding.ts';

/** A new leader of the scheduler calls every store silent. It has had a heartbeat of each healthy one after this time. */
const firstHeartbeatMs = 20_000;

/** The finding of an observer who reaches no majority of the scheduler's members, or neither the scheduler nor a majority of the stores. */
export function cutOffFinding({ isSeenByNode, silentScheduler, stores }: ClusterCondition): Finding | undefined {
  if (silentScheduler === undefined) return undefined;
  const { lostMajority } = silentScheduler;
  const silent = stores.filter(isSilent).map(({ store }) => store.address);
  if (lostMajority === undefined && (silent.length === 0 || 2 * silent.length < stores.length)) return undefined;
  const { what, todo } =
    lostMajority === undefined
      ? {
          what: `The scheduler and ${silent.length} of ${counted(stores.length, 'store')} do not answer`,
          todo: adviceWithoutMajority(silent),
        }
      : describeLostMajority(lostMajority);
  const finding = { kind: 'schedulerSilent', severity: 'trouble' } as const;
  if (isSeenByNode !== true) return { ...finding, what, todo };
  return {
    ...finding,
    what: 'This node reaches no majority, and may be the one that is cut off',
    todo: `${what}. ${todo}`,
  };
}

/** The finding about a silent scheduler, for an observer who is not known to lack a majority. */
export function schedulerFindings({ isSeenByNode, silentScheduler, stores }: ClusterCondition): Finding[] {
  if (silentScheduler === undefined) return [];
  const reachesOthers = stores.filter((store) => !isSilent(store)).length > 1;
  const doubt = `This ${isSeenByNode === true ? 'node' : 'machine'} may be the one that is cut off, so look from another node first. `;
  return [
    {
      kind: 'schedulerSilent',
      severity: 'warning',
      what: `The scheduler at ${silentScheduler.address} does not answer`,
      todo: `${reachesOthers ? '' : doubt}If the scheduler is down, start it again, or a majority of the nodes that run it. Meanwhile regions with a majority take reads and writes; no region is split or moved, and transactions wait for timestamps.`,
    },
  ];
}

/** The finding about regions of which too few replicas answer. */
export function regionFindings(condition: ClusterCondition): Finding[] {
  const { stores, tally } = condition;
  if (tally === undefined || tally.withoutMajority === 0) return [];
  const finding = { kind: 'regionsWithoutMajority', severity: 'trouble' } as const;
  const what = `${counted(tally.withoutMajority, 'region')} cannot be read or written`;
  if (!stores.filter(isSilent).every((store) => isMissedByScheduler(store, condition))) {
    const observer = condition.isSeenByNode === true ? 'node' : 'machine';
    const todo = `This ${observer} reaches no majority of their replicas, and may be the one that is cut off. Look from another node first. If the stores are down, start them again; nothing is lost as long as their disks are there.`;
    return [{ ...finding, what: `${what} from here`, todo }];
  }
  const todo =
    'There is no majority of replicas, and the scheduler misses the same stores. Start them again; nothing is lost as long as their disks are there. If the disks are gone for good, make a new cluster from what is left:';
  return [{ ...finding, what, todo, command: 'flotilla recover --help' }];
}

/** The finding about a store, if it does not answer. */
export function silentStoreFindings(asked: StoreCondition, condition: ClusterCondition): Finding[] {
  if (!isSilent(asked)) return [];
  const { address, id } = asked.store;
  const what = `Store ${id} at ${address || 'an unknown address'} does not answer`;
  const finding = { kind: 'storeSilent', severity: 'warning', what } as const;
  // The finding about the scheduler has the advice then.
  if (condition.silentScheduler !== undefined) return [{ ...finding, todo: '' }];
  const todo = 'Start its node again, or look at its machine and its network.';
  if (!isMissedByScheduler(asked, condition)) {
    return [
      { ...finding, todo: `${todo} The scheduler does not miss it yet, so it may only be out of reach from here.` },
    ];
  }
  return [
    {
      ...finding,
      todo: `${todo} If it is lost for good, take it out of the cluster:`,
      command: `flotilla store remove ${id}`,
    },
  ];
}

function isSilent({ answer }: StoreCondition): boolean {
  return answer === undefined;
}

function isMissedByScheduler({ info }: StoreCondition, { silentScheduler }: ClusterCondition): boolean {
  if (silentScheduler !== undefined) return false;
  return info?.liveness === 'silent' ? info.silentMs > firstHeartbeatMs : info?.liveness !== 'up';
}
