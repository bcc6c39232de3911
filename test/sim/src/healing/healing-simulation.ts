import { defaultRaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom } from '@flotilla/runtime';
import { DrawnCluster } from '../limits.ts';
import { type Disturbance, drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationOutcome, simulate } from '../simulation.ts';
import { ViolationError } from '../violation-error.ts';
import { playDispute } from './dispute.ts';
import { playLostLeader } from './lost-leader.ts';
import { ReplicaDamage } from './replica-damage.ts';

/** In every third seed values also rot silently. */
function rotsSilently(seed: number): boolean {
  return seed % 3 === 0;
}

/**
 * A random choice of faults, with background comparisons every few seconds. Whole stores are not lost, since that would damage a second
 * replica. Where values rot silently logs are kept for slow followers: no store can keep out of a snapshot what nobody has noticed yet.
 */
export function drawHealingPlan(seed: number): SimulationPlan {
  const without: readonly Disturbance[] = rotsSilently(seed) ? ['damage', 'shortLogs'] : ['damage'];
  const plan = drawPlan(seed, 'swarm', without);
  const consistencyCheckIntervalMs =
    createSeededRandom(seed).fork('comparisons').integer(3_000, 20_000) * plan.timeScale;
  const config = { ...plan.config, consistencyCheckIntervalMs };
  return { ...plan, config: rotsSilently(seed) ? { ...config, logGcThreshold: 100_000 } : config };
}

/** Plays one of the scenes that chance hardly brings about, in a cluster with the default configuration. Resolves with what was wrong. */
async function playScene(seed: number): Promise<string | undefined> {
  const [name, play] = seed % 2 === 1 ? ['in a dispute', playDispute] : ['with a lost leader', playLostLeader];
  const config = { ...defaultRaftStoreConfig, allowBlankSecondVoter: true, regionHeartbeatIntervalMs: 1_000 };
  const cluster = new DrawnCluster({ seed, config });
  try {
    await play(cluster);
    await cluster.close();
    return undefined;
  } catch (error) {
    return `${name}: ${error instanceof ViolationError ? error.message : (error as Error).stack}`;
  }
}

/** Plays one seed of the profile `healing`. Whatever goes wrong in it is its outcome; it does not reject. */
export async function simulateHealing(seed: number, keepsHistory: boolean): Promise<SimulationOutcome> {
  const outcome = await simulate(drawHealingPlan(seed), {
    keepsHistory,
    extension: new ReplicaDamage(rotsSilently(seed)),
  });
  const message = outcome.failure === undefined ? await playScene(seed) : undefined;
  return message === undefined ? outcome : { ...outcome, failure: { message, tail: [] } };
}
