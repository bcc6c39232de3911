import { defaultRaftStoreConfig } from '@flotilla/raftstore';
import { createSeededRandom } from '@flotilla/runtime';
import type { SimulationPlan } from './plan.ts';

/** Whether the regions of a seed grow while they cannot move. */
export function drawsGrowth(seed: number): boolean {
  return seed % 5 === 4;
}

/** Lets the regions of some plans that split for size grow to a few times that size. */
export function withGrowth(plan: SimulationPlan): SimulationPlan {
  if (!plan.active.has('splits') || !drawsGrowth(plan.seed)) return plan;
  const { regionMaxBytes = defaultRaftStoreConfig.regionMaxBytes } = plan.config;
  const grownRegionBytes = regionMaxBytes * createSeededRandom(plan.seed).fork('grown size').integer(2, 6);
  return { ...plan, config: { ...plan.config, grownRegionBytes } };
}
