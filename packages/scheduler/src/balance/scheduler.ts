import type { Notes } from '../checker/notes.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import type { ClusterView } from '../view/cluster-view.ts';

/** Looks at the whole cluster and brings at most one change at a time. */
export interface Scheduler {
  /** The display name. It includes the store if the scheduler has one, as in `evict-leader 3`. */
  readonly name: string;
  run(view: ClusterView, notes: Notes): OperatorPlan | undefined;
}
