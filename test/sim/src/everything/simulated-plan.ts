import { createSeededRandom } from '@flotilla/runtime';
import { oneOf, someOf } from '../draws.ts';
import { drawsGrowth, withGrowth } from '../growing-regions.ts';
import { type Disturbance, describePlan, drawPlan, profiles, type SimulationPlan } from '../plan.ts';
import { describeEverythingPlan, drawEverythingPlan, type EverythingPlan, rushPeriodOf } from './everything-plan.ts';

/** What only the simulation can do to the workload. */
export type Extra =
  | 'split items'
  | 'split rows'
  | 'reshaping'
  | 'garbage collection'
  | 'purges'
  | 'dying client'
  | 'oracle restarts'
  | 'overtaking reads'
  | 'new clients'
  | 'lagging replica';

/** A seed of the profile `everything` in the simulation. */
export interface SimulatedPlan {
  readonly workload: EverythingPlan;
  readonly cluster: SimulationPlan;
  readonly extras: ReadonlySet<Extra>;
}

/** Many short seeds find more than a few long ones, since each is another subset. */
const callsPerSeed = 100;
/** These change how the stores work, and keep no call waiting. */
const settings: readonly Disturbance[] = ['shortLogs', 'leaseReads', 'hibernation', 'smallMessages'];
const faultyExtras: readonly Extra[] = ['dying client', 'oracle restarts', 'lagging replica'];

/** Draws the cluster and its faults for the workload of a seed. */
export function drawSimulatedPlan(seed: number): SimulatedPlan {
  const workload = drawEverythingPlan(seed);
  const random = createSeededRandom(seed).fork('simulated everything');
  const some = <Kind>(kinds: readonly Kind[], share: number) => kinds.filter(() => random.fraction() < share);
  const all = profiles['everything'] as readonly Disturbance[];
  const possible = [...all.filter((kind) => !settings.includes(kind)), ...faultyExtras, 'dying client' as const];
  const faults = workload.hasFaults ? someOf(random, possible, oneOf(random, [1, 2, 4])) : [];
  const active = new Set<string>([...faults, ...some(settings, 0.15)]);
  if (workload.hasFaults && drawsGrowth(seed)) active.add('splits').add('shortLogs');
  // The bound of nearby reads needs one right clock in each process.
  if (workload.clocks !== 'true' || active.has('clockJumps')) active.delete('clockDrift');
  const extras = new Set([
    ...some<Extra>(['split items', 'split rows', 'reshaping', 'garbage collection'], 0.2),
    ...some<Extra>(['overtaking reads'], 0.8),
    ...(random.fork('new clients').fraction() < 0.25 ? (['new clients'] as const) : []),
    ...faultyExtras.filter((kind) => active.has(kind)),
  ]);
  const plan = drawPlan(
    seed,
    'everything',
    [
      ...all.filter((kind) => !active.has(kind)),
      'rivals',
      'ambushes',
      'damage',
      'nonsense',
      'taskDeaths',
      'diskFailures',
      'merges',
      'floods',
      ...(workload.hasFaults ? [] : (['stops', 'descriptors'] as const)),
    ],
    1,
  );
  const isSole = workload.blockade !== 'region' && workload.blockade !== 'majority' && random.fraction() < 0.3;
  if (extras.has('garbage collection') && random.fork('purged').fraction() < 0.5) extras.add('purges');
  const isFlooded = workload.hasFaults && random.fork('floods').fraction() < 0.25;
  const busyMs = random.integer(1_000, 1_500) * (workload.hasFaults || extras.has('reshaping') ? 3 : 1);
  const cluster = {
    ...plan,
    active: isFlooded ? new Set([...plan.active, 'floods' as const]) : plan.active,
    stores: isSole ? 1 : extras.has('reshaping') || active.has('members') ? 4 : 3,
    replicas: isSole ? 1 : 3,
    clients: 0,
    txnClients: 0,
    sweepsExpiredKeys: true,
    probesRegions: false,
    hasDefaultLimits: random.fraction() < 0.6,
    busyMs,
    meanPauseMs: rushPeriodOf(workload, busyMs, callsPerSeed),
    gapMs: random.integer(500, 1_500),
    config: { ...plan.config, regionHeartbeatIntervalMs: 300 },
  };
  return { workload, cluster: withGrowth(cluster), extras };
}

/** A plan in one line, for people. */
export function describeSimulatedPlan({ cluster, extras, workload }: SimulatedPlan): string {
  return [describeEverythingPlan(workload), ...extras, describePlan(cluster)].join('; ');
}
