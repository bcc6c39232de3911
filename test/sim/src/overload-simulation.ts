// Beside other faults a flood may end any call in any way. So each seed of the profile `overload` begins with a flood alone, for which
// much more is promised.
import { collectionPrefix } from '@flotilla/region';
import type { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { oneOf } from './draws.ts';
import type { FaultContext } from './fault-context.ts';
import { admissionCountsOf, busyWorkQueuesOf } from './floods/admission.ts';
import { describeFloodCall } from './floods/check-effects.ts';
import { type FloodCall, Flooder, floodCollections, floodKinds, floodLockTtlMs } from './floods/flooder.ts';
import { drawFlood } from './floods/floods.ts';
import { drawPlan, type SimulationPlan } from './plan.ts';
import { type SimulationOutcome, simulate } from './simulation.ts';
import { ViolationError } from './violation-error.ts';

const limitMs = 120_000;
/** The admission controllers are empty this long after the last call of a flood. */
const recoveryMs = 2_000;
/** A call takes no longer than this while nobody floods. */
const quickMs = 200;

/** Draws a short plan at the default pace. A slow disk would be a fault beside the first flood, and so would a store without batches or caches. */
export function drawOverloadPlan(seed: number): SimulationPlan {
  const plan = drawPlan(seed, 'overload', ['slowDisk'], 1);
  return {
    ...plan,
    hasDefaultLimits: true,
    stores: 3,
    busyMs: plan.busyMs / 8,
    gapMs: plan.gapMs / 4,
    meanPauseMs: plan.meanPauseMs / 2,
  };
}

/** Plays one seed of the profile `overload`. */
export function simulateOverload(seed: number, keepsHistory: boolean): Promise<SimulationOutcome> {
  const extension = { prepare: floodAlone, async disturb() {}, async settle() {} };
  return simulate(drawOverloadPlan(seed), { keepsHistory, extension });
}

async function floodAlone(context: FaultContext): Promise<void> {
  const { cluster, floods } = context;
  const random = cluster.world.random.fork('flood alone');
  if (random.fraction() < 0.7) await cluster.orders.split(clusterKeyOf(collectionPrefix(floodCollections[1])));
  const bystander = new Flooder(cluster, 'bystander', { timeoutMs: 10_000 });
  await requireQuickCalls(context, [bystander], 'before the flood', limitMs);
  const terms = termsOf(cluster);
  const lock = await cluster.run(holdLock(oneOf(random, floods.flooders), bystander), limitMs);

  let isOver = false;
  const flood = floods.play(drawFlood(random, 450), random).finally(() => {
    isOver = true;
  });
  const [calls, lightCalls] = await cluster.run(
    Promise.all([flood, callLightly(context, bystander, () => isOver)]),
    limitMs,
  );
  const failed = calls.find(({ error }) => error !== undefined && error.reason !== 'overloaded');
  if (failed !== undefined) throw new ViolationError(`flood alone: ${describeFloodCall(failed)}`);
  const held = lightCalls.find(({ error, tookMs }) => error !== undefined || tookMs > 1_500);
  if (held !== undefined) throw new ViolationError(`flood alone: of a light program, ${describeFloodCall(held)}`);
  await cluster.run(lock.release(), limitMs);

  await cluster.sleep(recoveryMs);
  const busy = busyWorkQueuesOf(
    cluster,
    cluster.scheduler.regions().map(({ region }) => region),
  );
  if (busy.length > 0) throw new ViolationError(`flood alone: ${recoveryMs} ms later, ${busy.join('; ')}`);
  await requireQuickCalls(context, floods.flooders, 'after the flood', quickMs);
  for (const [regionId, term] of termsOf(cluster)) {
    if (term !== (terms.get(regionId) ?? term))
      throw new ViolationError(`flood alone: region ${regionId} has had an election`);
  }
  const { dropped, refused, waited } = admissionCountsOf(cluster);
  cluster.upkeep.follow(() => ({
    'waits in admission': waited,
    'refusals in admission': refused,
    'dropped in admission': dropped,
  }));
  await cluster.run(bystander.close(), limitMs);
}

/** The highest term of each region. */
function termsOf(cluster: TestCluster): Map<number, number> {
  const terms = new Map<number, number>();
  for (const { region, term } of cluster.nodes.flatMap(({ store }) => store?.status() ?? []))
    if (region !== undefined) terms.set(region.id, Math.max(term, terms.get(region.id) ?? 0));
  return terms;
}

/** Has each program make a call of every kind, one after the other. */
async function requireQuickCalls(
  { cluster, floods }: FaultContext,
  programs: readonly Flooder[],
  when: string,
  withinMs: number,
): Promise<void> {
  for (const [place, program] of programs.entries()) {
    for (const kind of place === 0 ? floodKinds : (['raw put', 'put'] as const)) {
      const call = await cluster.run(floods.call(program, kind), limitMs);
      if (call.error !== undefined || call.tookMs > withinMs)
        throw new ViolationError(`flood alone: ${when}, ${describeFloodCall(call)}`);
    }
  }
}

/** Makes one call at a time until the flood is over. */
async function callLightly(
  { cluster, floods }: FaultContext,
  program: Flooder,
  isOver: () => boolean,
): Promise<FloodCall[]> {
  const calls: FloodCall[] = [];
  while (!isOver()) {
    calls.push(await floods.call(program, calls.length % 2 === 0 ? 'put' : 'get'));
    await cluster.clock.timers.sleep(100);
  }
  return calls;
}

/**
 * Locks a key in a transaction of `holder`, whose renewals then have to pass that program's own flood. A rival waits for the key, and
 * takes it as soon as the lock has run out.
 */
async function holdLock(holder: Flooder, rival: Flooder): Promise<{ release(): Promise<void> }> {
  const patience = { timeoutMs: limitMs };
  const locks = holder.database.collection<string>(floodCollections[0]);
  const tx = await holder.database.begin(patience);
  await tx.in(locks).getForUpdate('held');
  let isHeld = true;
  const taking = rival.database.transaction(async (other) => {
    await other.in(rival.database.collection(floodCollections[0])).getForUpdate('held');
    return isHeld;
  }, patience);
  taking.catch(() => {});
  return {
    async release() {
      isHeld = false;
      tx.in(locks).put('held', 'kept');
      const failure = await tx.commit().then(
        () => undefined,
        (error: Error) => error.message,
      );
      if ((await taking) || failure !== undefined)
        throw new ViolationError(
          `flood alone: a lock of ${floodLockTtlMs} ms was not renewed: ${failure ?? 'a rival has taken it'}`,
        );
    },
  };
}
