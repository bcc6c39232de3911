import { drawApplicationPlan, simulateApplication } from './application/application-simulation.ts';
import { drawArchivePlan, simulateArchive } from './archive/archive-simulation.ts';
import { drawBalancingPlan } from './balancing/balancing-plan.ts';
import { simulateBalancing } from './balancing/balancing-simulation.ts';
import { drawCollectionsPlan, simulateCollections } from './collections/collection-simulation.ts';
import { simulateEverything } from './everything/everything-simulation.ts';
import { describeSimulatedPlan, drawSimulatedPlan } from './everything/simulated-plan.ts';
import { withGrowth } from './growing-regions.ts';
import { drawHealingPlan, simulateHealing } from './healing/healing-simulation.ts';
import { drawHostilePlan, simulateHostile } from './hostile/hostile-simulation.ts';
import { firstActionOf, simulateLife } from './life/life-simulation.ts';
import { simulateLiveness } from './liveness/liveness-simulation.ts';
import { simulateMembers } from './members-simulation.ts';
import { drawNearbyPlan, simulateNearby } from './nearby/nearby-simulation.ts';
import { drawOverloadPlan, simulateOverload } from './overload-simulation.ts';
import { overtakenCommit } from './overtaken-commit.ts';
import { describePlan, drawPlan } from './plan.ts';
import { drawQueuesPlan, simulateQueues } from './queues/queue-simulation.ts';
import { setbackOf, simulateRecovery } from './recovery/recovery-simulation.ts';
import { sceneOf, simulateScene } from './scenes/scene-simulation.ts';
import { simulateScheduling } from './scheduling-simulation.ts';
import { type SimulationOutcome, simulate } from './simulation.ts';
import { describeTurnover, simulateTurnover } from './turnover/turnover-simulation.ts';

/** The profile whose seeds play the scheduler, over stores that are only as real as it sees them. */
export const schedulingProfile = 'scheduling';

/** The profile whose seeds play the members that replicate a scheduler. */
const membersProfile = 'schedulers';

/** The profile whose seeds play real stores under the real scheduler. */
const balancingProfile = 'balancing';

/** The profile whose seeds replace every node under long-lived clients. */
const turnoverProfile = 'turnover';

/** The profile whose seeds play one setback each. */
const recoveryProfile = 'recovery';

/** The profile whose seeds play one arranged scene each. */
const scenesProfile = 'scenes';

/** The profile whose seeds damage replicas. */
const healingProfile = 'healing';

/** The profile whose seeds combine the features of collections. */
const everythingProfile = 'everything';

/** The profile whose seeds play the clients of a collection. */
const collectionsProfile = 'collections';

/** The profile whose seeds write an archive, and restore from it. */
const archiveProfile = 'archive';

/** The profile whose seeds play reads with `maxStaleMs`. */
const nearbyProfile = 'nearby';

/** The profile whose seeds add, page, watch and migrate entries. */
const applicationProfile = 'application';

/** The profile whose seeds play a user who sends arbitrary values. */
const hostileProfile = 'hostile';

/** The profile whose seeds play the producers and workers of a queue. */
const queuesProfile = 'queues';

/** The profile whose seeds have the most transactions. */
const transactionsProfile = 'transactions';

/** The profile whose seeds play an operator's actions. */
const lifeProfile = 'life';

/** The profile whose faults freeze. */
const livenessProfile = 'liveness';

/** The profile whose seeds begin with a flood beside no other fault. */
const overloadProfile = 'overload';

/** Every tenth seed of the default profile plays a turnover too, so that a run without options has long-lived clients. */
function addsTurnover(seed: number, profile: string): boolean {
  return profile === 'swarm' && seed % 10 === 0;
}

/** The plan of a seed in one line, for people. */
export function describeSeed(seed: number, profile: string): string {
  if (profile === turnoverProfile) return describeTurnover(seed);
  if (profile === lifeProfile) return `an operator's actions, beginning with "${firstActionOf(seed)}"`;
  if (profile === livenessProfile)
    return 'faults of links and processors, which freeze beside a majority; then sick disks';
  if (profile === schedulingProfile) return 'the scheduler over models of stores';
  if (profile === membersProfile) return 'the members of a replicated scheduler';
  if (profile === recoveryProfile) return setbackOf(seed).description;
  if (profile === scenesProfile) return sceneOf(seed).description;
  if (profile === healingProfile) return describePlan(drawHealingPlan(seed));
  if (profile === everythingProfile) return describeSimulatedPlan(drawSimulatedPlan(seed));
  if (profile === collectionsProfile) return describePlan(drawCollectionsPlan(seed));
  if (profile === archiveProfile) return describePlan(drawArchivePlan(seed));
  if (profile === nearbyProfile) return describePlan(drawNearbyPlan(seed));
  if (profile === applicationProfile) return describePlan(drawApplicationPlan(seed));
  if (profile === hostileProfile) return describePlan(drawHostilePlan(seed));
  if (profile === queuesProfile) return describePlan(drawQueuesPlan(seed));
  if (profile === overloadProfile) return describePlan(drawOverloadPlan(seed));
  const plan = describePlan(
    profile === balancingProfile ? drawBalancingPlan(seed) : withGrowth(drawPlan(seed, profile)),
  );
  return addsTurnover(seed, profile) ? `${plan}; then in another cluster ${describeTurnover(seed)}` : plan;
}

/** Plays one seed of a profile to its end. Whatever goes wrong in it is its outcome; it does not reject. */
export async function playSeed(seed: number, profile: string, keepsHistory = false): Promise<SimulationOutcome> {
  if (profile === balancingProfile) return simulateBalancing(drawBalancingPlan(seed), { keepsHistory });
  if (profile === turnoverProfile) return simulateTurnover(seed);
  if (profile === lifeProfile) return simulateLife(seed);
  if (profile === livenessProfile) return simulateLiveness(seed);
  if (profile === recoveryProfile) return simulateRecovery(seed);
  if (profile === scenesProfile) return simulateScene(seed);
  if (profile === healingProfile) return simulateHealing(seed, keepsHistory);
  if (profile === everythingProfile) return simulateEverything(seed);
  if (profile === collectionsProfile) return simulateCollections(seed, keepsHistory);
  if (profile === archiveProfile) return simulateArchive(seed);
  if (profile === nearbyProfile) return simulateNearby(seed);
  if (profile === applicationProfile) return simulateApplication(seed);
  if (profile === hostileProfile) return simulateHostile(seed, keepsHistory);
  if (profile === queuesProfile) return simulateQueues(seed);
  if (profile === overloadProfile) return simulateOverload(seed, keepsHistory);
  if (profile === transactionsProfile)
    return simulate(drawPlan(seed, profile), { keepsHistory, extension: overtakenCommit });
  if (profile === membersProfile) return simulateMembers(seed);
  if (profile === schedulingProfile) return simulateScheduling(seed);
  const outcome = await simulate(withGrowth(drawPlan(seed, profile)), { keepsHistory });
  if (outcome.failure !== undefined || !addsTurnover(seed, profile)) return outcome;
  return { ...outcome, failure: (await simulateTurnover(seed)).failure };
}
