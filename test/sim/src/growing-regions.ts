import { defaultRaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom } from '@flotilla/runtime';
import type { SimulationPlan } from './plan.ts';

/** Whether the regions of a seed grow while they cannot move. The draw has its own stream, so the other seeds keep their histories. */
export function drawsGrowth(seed: number): boolean {
  return createSeededRandom(seed).fork('growing regions').fraction() < 0.25;
}

/** Lets the regions of some plans that split for size grow to a few times that size. */
export function withGrowth(plan: SimulationPlan): SimulationPlan {
  if (!plan.active.has('splits') || !drawsGrowth(plan.seed)) return plan;
  const { regionMaxBytes = defaultRaftStoreConfig.regionMaxBytes } = plan.config;
  const grownRegionBytes = regionMaxBytes * createSeededRandom(plan.seed).fork('grown size').integer(2, 6);
  return { ...plan, config: { ...plan.config, grownRegionBytes } };
}
