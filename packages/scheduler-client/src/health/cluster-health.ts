// The one judgement of a cluster's health. `flotilla status`, the console and the metric behind the alerts only gather a
// `ClusterCondition`, each as cheaply as it can, and show the findings. No threshold and no severity belongs outside this folder.
import { metapb } from '@flotilla/protocol';
import { boundedClient, clientText } from '@flotilla/runtime';
import { describeDiskTrouble } from '../disk-trouble.ts';
import { describeDownLinks } from '../down-links.ts';
import { describeHotSpot } from '../hot-spot.ts';
import { lossesSurvivedBy } from '../tolerance/replica-count.ts';
import { backupFindings } from './backup-findings.ts';
import type { ClusterCondition, StoreCondition } from './cluster-condition.ts';
import { damageFindings } from './damage-findings.ts';
import { counted, type Finding, isProblem } from './finding.ts';
import { cutOffFinding, regionFindings, schedulerFindings, silentStoreFindings } from './silence-findings.ts';

/** Whether a cluster is well. */
export interface Health {
  readonly isWell: boolean;
  /** The state of the cluster in one line. */
  readonly headline: string;
  /** The worst first. */
  readonly findings: readonly Finding[];
}

/** Shows a key to people. */
type KeyText = (key: Uint8Array) => string;

const leastFreeShare = 0.1;
/** Half of a call's default timeout. */
const longLockWaitMs = 5_000;
const order = ['trouble', 'warning', 'note'] as const;

/** Says in plain sentences whether a cluster is well, what is wrong, and what to do. Without `keyText`, no finding names a key. */
export function judgeHealth(facts: ClusterCondition, keyText?: KeyText): Health {
  const cutOff = cutOffFinding(facts);
  // Whoever may be cut off does not know how the regions fare on the other side.
  const condition = cutOff === undefined ? facts : { ...facts, tally: undefined };
  const { backups, nowMs, stores } = condition;
  // Nobody should be told to start a store again that its node has given up.
  const replaced = stores.map(({ answer }) => answer?.damage?.storeRenewal?.formerStoreId);
  const kept = stores.filter(({ store }) => !replaced.includes(store.id));
  const silences = kept.flatMap((store) => silentStoreFindings(store, condition));
  const weakening = weakeningOf(condition);
  const findings = [
    ...regionFindings(condition),
    ...(cutOff === undefined ? schedulerFindings(condition) : [cutOff]),
    ...stores.flatMap(({ answer, store }) => (answer?.damage ? damageFindings(store.id, answer.damage, nowMs) : [])),
    ...silences,
    ...kept.flatMap(storeFindings),
    ...diskFindings(condition),
    ...cpuFindings(condition),
    ...linkFindings(condition),
    ...dataFindings(condition),
    ...overloadFindings(condition),
    ...lockFindings(condition),
    ...replicaFindings(condition),
    ...hotSpotFindings(condition, keyText),
    ...(backups === undefined ? [] : backupFindings(backups)),
    ...(weakening === undefined ? [] : [weakening]),
  ].sort((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity));
  const [worst, ...others] = findings.filter(isProblem);
  if (worst === undefined) {
    const fragility = fragilityOf(condition);
    if (fragility === undefined) return { isWell: true, headline: 'The cluster is well', findings };
    return { isWell: true, headline: fragility.what, findings: [fragility, ...findings] };
  }
  // What follows from another finding is no further problem.
  const consequences = cutOff === undefined ? [weakening] : silences;
  const further = others.filter((finding) => !consequences.includes(finding)).length;
  const headline = `${worst.what}${further === 0 ? '' : `, and ${counted(further, 'more problem')}`}`;
  return { isWell: false, headline, findings };
}

function storeFindings({ answer, info, store }: StoreCondition): Finding[] {
  if (answer === undefined) return [];
  const name = `Store ${store.id} at ${store.address || 'an unknown address'}`;
  const findings: Finding[] = [];
  if (store.state === metapb.StoreState.Offline) {
    const left = info === undefined ? '' : `: ${counted(info.regionCount, 'replica')} still to be moved`;
    findings.push({ kind: 'storeLeaving', severity: 'note', what: `${name} is leaving${left}`, todo: '' });
  }
  const { available = 0, capacity = 0 } = info?.stats ?? {};
  if (available < leastFreeShare * capacity) {
    findings.push({
      kind: 'diskNearlyFull',
      severity: 'warning',
      what: `The disk of store ${store.id} is nearly full: ${Math.floor((100 * available) / capacity)} % are free`,
      todo: 'Make room on it, or add a store, to which the scheduler then moves regions. A store without room takes no writes.',
    });
  }
  return findings;
}

function diskFindings({ stores }: ClusterCondition): Finding[] {
  return stores.flatMap(({ answer, store }) => {
    const trouble = answer?.diskTrouble;
    if (trouble === undefined) return [];
    const severity = trouble.hasQuickerPeers ? 'warning' : 'trouble';
    return { kind: 'diskSick', severity, ...describeDiskTrouble(store, trouble) };
  });
}

function cpuFindings({ stores }: ClusterCondition): Finding[] {
  const percent = (permille: number): string => `${Math.max(1, Math.round(permille / 10))} %`;
  return stores.flatMap(({ answer, store }) => {
    if (answer?.cpuShortage === undefined) return [];
    const { othersPermille, ownPermille } = answer.cpuShortage;
    return {
      kind: 'cpuStarved',
      severity: 'warning',
      what: `Store ${store.id} at ${store.address} is starved of CPU time: it gets ${percent(ownPermille)} of a core, and other nodes get ${percent(othersPermille)}`,
      todo: 'The node hands over what it leads, and returns by itself when it gets enough. Raise its CPU limit, or look for what else runs on its machine.',
    };
  });
}

function linkFindings({ stores }: ClusterCondition): Finding[] {
  const reports = stores.map(({ answer, store }) => ({ ...store, downLinks: answer && (answer.links?.down ?? []) }));
  return describeDownLinks(reports).map((finding) => ({ kind: 'linkDown', severity: 'warning', ...finding }));
}

/** A client reports its own refusals to any of its stores, so the finding names none. */
function overloadFindings({ stores }: ClusterCondition): Finding[] {
  const reports = stores.flatMap(({ answer }) => answer?.overload ?? []);
  if (reports.length === 0) return [];
  const refusals = reports.reduce((sum, report) => sum + report.refusals, 0);
  const seconds = Math.round(Math.max(...reports.map(({ forMs }) => forMs)) / 1_000);
  const sign =
    refusals === 0 ? 'calls have been piling up in its clients for' : `${counted(refusals, 'call')} refused within`;
  return [
    {
      kind: 'overloaded',
      severity: 'trouble',
      what: `The cluster is overloaded: ${sign} ${seconds} s`,
      todo: 'Programs ask for more than the cluster can do. Refused calls have no effect, and the others are served. Slow the programs down, or add nodes. To see who causes the load:',
      command: 'flotilla top',
    },
  ];
}

/** Each store tells of its longest wait. A transaction may keep others waiting at several stores, of which only some know its client. */
function lockFindings({ stores }: ClusterCondition): Finding[] {
  const waits = stores.flatMap(({ answer }) => answer?.lockWait ?? []).sort((a, b) => b.forMs - a.forMs);
  return waits.flatMap((wait) => {
    const { forMs, transaction } = wait;
    const same = waits.filter((other) => other.transaction === transaction);
    if (forMs < longLockWaitMs || same[0] !== wait) return [];
    const client = same.find((other) => other.client !== undefined)?.client;
    const owner = client === undefined ? '' : ` of ${clientText(boundedClient(client))}`;
    return {
      kind: 'lockWait',
      severity: 'trouble',
      what: `Transaction ${transaction}${owner} has kept others waiting for a lock for ${Math.round(forMs / 1_000)} s`,
      todo: `Its program may have forgotten to end it, which flotilla transaction abort ${transaction} does. To see what it holds and who waits:`,
      command: 'flotilla transaction list',
    };
  });
}

function hotSpotFindings({ silentScheduler, stores }: ClusterCondition, keyText: KeyText | undefined): Finding[] {
  if (silentScheduler !== undefined) return [];
  return stores.flatMap(({ info, store }) => {
    const hotSpot = info?.hotSpot;
    if (hotSpot === undefined) return [];
    const place = keyText === undefined || hotSpot.key.length === 0 ? '' : ` (at ${keyText(hotSpot.key)})`;
    return {
      kind: 'hotSpot',
      severity: 'note',
      what: `${describeHotSpot(store.id, hotSpot)}${place}`,
      todo: `${hotSpot.advice} To see where the load lies:`,
      command: `flotilla region explain ${hotSpot.regionId}`,
    };
  });
}

function dataFindings({ stores }: ClusterCondition): Finding[] {
  return stores
    .filter(({ answer }) => (answer?.inconsistencies ?? 0) > 0)
    .map(({ store }) => ({
      kind: 'replicasDiffer',
      severity: 'trouble',
      what: `Store ${store.id} has replicas whose data differ from their leaders'`,
      todo: 'Look for "inconsistent" in its log and check its disk. Then give its node an empty directory, and take the old store out of the cluster:',
      command: `flotilla store remove ${store.id}`,
    }));
}

function replicaFindings(condition: ClusterCondition): Finding[] {
  const { laggingReplicas = 0, short = 0 } = condition.tally ?? {};
  const findings = short === 0 ? [] : [shortageOf(short, condition)];
  if (laggingReplicas === 0) return findings;
  const what = `${counted(laggingReplicas, 'replica')} ${laggingReplicas === 1 ? 'is' : 'are'} catching up`;
  return [...findings, { kind: 'replicasCatchingUp', severity: 'note', what, todo: '' }];
}

/** A single store is what a developer starts with, and is well. Any other shortage is a safety that was meant to be there. */
function shortageOf(short: number, { stores, tally, wantedReplicas = 0 }: ClusterCondition): Finding {
  const kind = 'tooFewReplicas';
  const present = stores.filter(({ store }) => store.state === metapb.StoreState.Up).length;
  const what = `${counted(short, 'region')} ${short === 1 ? 'has' : 'have'} too few replicas: ${tally?.shortest?.voters} of ${wantedReplicas}`;
  if (present >= wantedReplicas) {
    const todo = 'The scheduler adds them by itself. To see what it waits for:';
    return { kind, severity: 'warning', what, todo, command: `flotilla region explain ${tally?.shortest?.regionId}` };
  }
  const add = `Add ${counted(wantedReplicas - present, 'store')}`;
  const command = 'npx flotilla-node --join HOST:PORT';
  if (stores.length > 1) {
    const todo = `Lower maxReplicas with flotilla scheduler set, or ${add.toLowerCase()}:`;
    return { kind, severity: 'warning', what, todo, command };
  }
  const alone = 'There is only one store, so the data have no second copy';
  return { kind, severity: 'note', what: alone, todo: `${add}, and the loss of one costs nothing:`, command };
}

/** What the silent stores mean for the regions that still work. */
function weakeningOf({ tally, tolerance }: ClusterCondition): Finding | undefined {
  if (tally === undefined || tally.weakened === 0) return undefined;
  const { weakened } = tally;
  if (tolerance?.mustStay.every(({ storeId }) => typeof storeId !== 'number') === true) {
    const what = `${counted(weakened, 'region')} ${weakened === 1 ? 'goes' : 'go'} on with the replicas that are left`;
    return { kind: 'bareMajority', severity: 'note', what, todo: '' };
  }
  return {
    kind: 'bareMajority',
    severity: 'warning',
    what: 'One more lost store could stop reads and writes',
    todo: 'They go on with a bare majority. Before you stop or upgrade another node, ask:',
    command: 'flotilla store safe-to-stop ID',
  };
}

/** A cluster that is built to survive a loss, and would not although nothing is wrong, as after a restart. That ends by itself. */
function fragilityOf({ stores, tolerance, wantedReplicas = 0 }: ClusterCondition): Finding | undefined {
  const needsStore = tolerance?.mustStay.some(({ storeId }) => typeof storeId === 'number') === true;
  if (!needsStore || lossesSurvivedBy(Math.min(stores.length, wantedReplicas)) < 1) return undefined;
  return {
    kind: 'noLossTolerated',
    severity: 'note',
    what:
      tolerance?.hasMajorities === false
        ? 'The cluster waits for an election, or for replicas that catch up'
        : 'The cluster serves, but tolerates no loss yet',
    todo: 'Before you stop or upgrade a node, ask:',
    command: 'flotilla store safe-to-stop ID',
  };
}
