export type { Client, Database } from './caller.ts';
export {
  type Blockade,
  describeEverythingPlan,
  drawEverythingPlan,
  type EverythingPlan,
  rushPeriodOf,
} from './everything-plan.ts';
export { type Stage, Workload } from './workload.ts';
export { disturbClocks, type WallClocks } from './wrong-clocks.ts';
