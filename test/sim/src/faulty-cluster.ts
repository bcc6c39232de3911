import type { Nemesis } from '@flotilla/test-harness';
import type { SimulationPlan } from './plan.ts';

/** A simulated cluster with what faults have done to its stores. */
export interface FaultyCluster extends Pick<Nemesis, 'cluster' | 'excused' | 'opening' | 'paused'> {
  readonly plan: SimulationPlan;
}
