import type { Fault as FaultOf, NemesisHooks } from '@flotilla/test-harness';
import type { Ambushes } from './ambushes.ts';
import type { EventTrace } from './event-trace.ts';
import type { FaultyCluster } from './faulty-cluster.ts';
import type { Floods } from './floods/floods.ts';
import type { Losses } from './losses.ts';
import type { Rivals } from './rivals.ts';

/** The cluster and the state that faults act on. */
export interface FaultContext extends FaultyCluster {
  readonly trace: EventTrace;
  readonly rivals: Rivals;
  readonly isOver: () => boolean;
  readonly losses: Losses;
  readonly ambushes: Ambushes;
  readonly floods: Floods;
  readonly hooks: NemesisHooks;
}

/** One kind of fault, as a function that injects it once. */
export type Fault = FaultOf<FaultContext>;
