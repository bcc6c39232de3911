import type { flotillapb } from '@flotilla/protocol';
import {
  describeDiskTrouble,
  describeDownLinks,
  describeHotSpot,
  describeLostMajority,
  type LostMajority,
} from '@flotilla/scheduler-client';
import type { Finding, Health, StoreGlance, ToleranceGlance } from '../api/glance.ts';
import { counted } from '../counted.ts';
import { damageFindings } from './damage-findings.ts';
import type { RegionTally } from './region-tally.ts';

/** The facts from which a cluster's health is judged. */
export interface ClusterCondition {
  /** Why the scheduler did not answer; `undefined` when it did. */
  readonly schedulerRefusal: string | undefined;
  /** Set where the reason is that at most half of its members answer. */
  readonly lostMajority?: LostMajority | undefined;
  readonly schedulerAddress: string;
  readonly stores: readonly StoreGlance[];
  readonly tally: RegionTally | undefined;
  readonly tolerance?: ToleranceGlance | undefined;
  readonly wantedReplicas: number;
  /** Stores with replicas whose data are not those of their leaders. */
  readonly inconsistentStores: readonly number[];
  /** What stores know of damage to their data, by store id. */
  readonly damage: ReadonlyMap<number, flotillapb.DamageReport>;
  /** The addresses that stores do not reach directly, by store id. */
  readonly downLinks?: ReadonlyMap<number, readonly flotillapb.DownLink[]> | undefined;
  /** The disks that hang or are slow, by store id. */
  readonly diskTroubles?: ReadonlyMap<number, flotillapb.DiskTrouble | undefined> | undefined;
  /** The regions whose load the scheduler cannot spread, by the store that leads them. */
  readonly hotSpots?: ReadonlyMap<number, flotillapb.HotSpot> | undefined;
  /** Unix time in milliseconds. */
  readonly nowMs: number;
}

const leastFreeShare = 0.1;
const order = ['trouble', 'warning', 'note'] as const;

/** Says in plain sentences whether a cluster is well, what is wrong, and what to do. */
export function judgeHealth(condition: ClusterCondition): Health {
  // Nobody should be told to start a store again that its node has given up.
  const replaced = [...condition.damage.values()].map(({ storeRenewal }) => storeRenewal?.formerStoreId);
  const weakening = weakeningOf(condition);
  const findings = [
    ...regionFindings(condition),
    ...schedulerFindings(condition),
    ...[...condition.damage].flatMap(([storeId, report]) => damageFindings(storeId, report, condition.nowMs)),
    ...condition.stores.filter(({ id }) => !replaced.includes(id)).flatMap(storeFindings),
    ...diskFindings(condition),
    ...linkFindings(condition),
    ...dataFindings(condition),
    ...replicaFindings(condition),
    ...hotSpotFindings(condition),
    ...(weakening === undefined ? [] : [weakening]),
  ].sort((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity));
  const wrong = findings.filter(({ severity }) => severity !== 'note');
  const isWell = wrong.length === 0;
  return { isWell, headline: isWell ? 'The cluster is well' : headlineOf(wrong, weakening), findings };
}

function headlineOf(wrong: readonly Finding[], weakening: Finding | undefined): string {
  const [first] = wrong;
  // The weakening follows from a silent store, and is no further problem.
  const others = wrong.slice(1).filter((finding) => finding !== weakening).length;
  return `${first?.what}${others === 0 ? '' : `, and ${counted(others, 'more problem')}`}`;
}

function regionFindings({ tally }: ClusterCondition): Finding[] {
  if (tally === undefined || tally.withoutMajority === 0) return [];
  return [
    {
      severity: 'trouble',
      what: `${counted(tally.withoutMajority, 'region')} cannot be read or written`,
      todo: 'Most of their replicas do not answer. Bring the stores back that are named below; nothing is lost as long as their disks are there. If the disks are gone for good, make a new cluster from what is left:',
      command: 'flotilla recover --help',
    },
  ];
}

function schedulerFindings({ lostMajority, schedulerRefusal, schedulerAddress }: ClusterCondition): Finding[] {
  if (schedulerRefusal === undefined) return [];
  if (lostMajority !== undefined) return [{ severity: 'trouble', ...describeLostMajority(lostMajority) }];
  return [
    {
      severity: 'warning',
      what: `The scheduler at ${schedulerAddress} does not answer`,
      todo: 'Start it again, or a majority of the nodes that run it. Meanwhile regions with a majority take reads and writes; no region is split or moved, and transactions wait for timestamps.',
    },
  ];
}

function storeFindings(store: StoreGlance): Finding[] {
  const name = `Store ${store.id} at ${store.address || 'an unknown address'}`;
  const findings: Finding[] = [];
  if (store.state === 'silent') {
    findings.push({
      severity: 'warning',
      what: `${name} does not answer`,
      todo: 'Start its node again, or look at its machine and its network. If it is lost for good, take it out of the cluster:',
      command: `flotilla store remove ${store.id}`,
    });
  }
  if (store.state === 'leaving') {
    const left = counted(store.regions, 'replica');
    findings.push({ severity: 'note', what: `${name} is leaving: ${left} still to be moved`, todo: '' });
  }
  if (store.state !== 'silent' && store.diskBytes > 0 && store.diskFreeBytes < leastFreeShare * store.diskBytes) {
    const percent = Math.floor((100 * store.diskFreeBytes) / store.diskBytes);
    findings.push({
      severity: 'warning',
      what: `The disk of store ${store.id} is nearly full: ${percent} % are free`,
      todo: 'Make room on it, or add a store, to which the scheduler then moves regions. A store without room takes no writes.',
    });
  }
  return findings;
}

function diskFindings({ diskTroubles, stores }: ClusterCondition): Finding[] {
  return stores.flatMap((store) => {
    const trouble = store.state === 'silent' ? undefined : diskTroubles?.get(store.id);
    if (trouble === undefined) return [];
    return { severity: trouble.hasQuickerPeers ? 'warning' : 'trouble', ...describeDiskTrouble(store, trouble) };
  });
}

function linkFindings({ downLinks, stores }: ClusterCondition): Finding[] {
  const reports = stores.map(({ address, id, state }) => {
    return { id, address, downLinks: state === 'silent' ? undefined : (downLinks?.get(id) ?? []) };
  });
  return describeDownLinks(reports).map((finding) => ({ severity: 'warning', ...finding }));
}

/** The key is left out, since this page is also for those who may not read it. */
function hotSpotFindings({ hotSpots, schedulerRefusal }: ClusterCondition): Finding[] {
  if (schedulerRefusal !== undefined) return [];
  return [...(hotSpots ?? [])].map(([storeId, hotSpot]) => ({
    severity: 'note',
    what: describeHotSpot(storeId, hotSpot),
    todo: `${hotSpot.advice} To see where the load lies:`,
    command: `flotilla region explain ${hotSpot.regionId}`,
  }));
}

function dataFindings({ inconsistentStores }: ClusterCondition): Finding[] {
  return inconsistentStores.map((storeId) => ({
    severity: 'trouble',
    what: `Store ${storeId} has replicas whose data differ from their leaders'`,
    todo: 'Look for "inconsistent" in its log and check its disk. Then give its node an empty directory, and take the old store out of the cluster:',
    command: `flotilla store remove ${storeId}`,
  }));
}

function replicaFindings({ tally, wantedReplicas, stores }: ClusterCondition): Finding[] {
  if (tally === undefined) return [];
  const findings: Finding[] = [];
  const living = stores.filter(({ state }) => state === 'up').length;
  const present = stores.filter(({ state }) => state === 'up' || state === 'silent').length;
  if (tally.short > 0 && present < wantedReplicas) {
    findings.push({
      severity: 'note',
      what:
        present === 1
          ? 'There is only one store, so the data have no second copy'
          : `Regions are to have ${wantedReplicas} replicas, and there are ${present} stores`,
      todo: `Add ${counted(wantedReplicas - present, 'store')}, and the loss of one costs nothing:`,
      command: 'npx flotilla-node --join HOST:PORT',
    });
  } else if (tally.short > 0) {
    findings.push({
      severity: living < wantedReplicas ? 'warning' : 'note',
      what: `${counted(tally.short, 'region')} ${tally.short === 1 ? 'has' : 'have'} fewer than ${wantedReplicas} replicas`,
      todo: 'The scheduler adds them by itself; the page "Why" tells how far it is.',
    });
  }
  if (tally.laggingReplicas > 0) {
    const verb = tally.laggingReplicas === 1 ? 'is' : 'are';
    findings.push({
      severity: 'note',
      what: `${counted(tally.laggingReplicas, 'replica')} ${verb} catching up`,
      todo: '',
    });
  }
  return findings;
}

/** What the silent stores mean for the regions that still work. */
function weakeningOf({ tally, tolerance }: ClusterCondition): Finding | undefined {
  if (tally === undefined || tally.weakened === 0) return undefined;
  const { weakened } = tally;
  if (tolerance?.mustStay.every(({ storeId }) => storeId === null) === true) {
    const what = `${counted(weakened, 'region')} ${weakened === 1 ? 'goes' : 'go'} on with the replicas that are left`;
    return { severity: 'note', what, todo: '' };
  }
  return {
    severity: 'warning',
    what: 'One more lost store could stop reads and writes',
    todo: 'They go on with a bare majority. Before you stop or upgrade another node, ask:',
    command: 'flotilla store safe-to-stop ID',
  };
}
