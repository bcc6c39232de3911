import type { Random } from '@flotilla/runtime';
import type { TestNode } from '@flotilla/test-harness';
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
}

/** One kind of fault, as a function that injects it once. */
export type Fault = (context: FaultContext, random: Random) => Promise<void> | void;

/** A random running store that no other fault is acting on; `undefined` when the draw finds none. */
export function randomNode({ cluster, excused }: FaultContext, random: Random): TestNode | undefined {
  const node = cluster.nodes[random.integer(0, cluster.nodes.length)];
  return node?.store === undefined || excused.has(node) ? undefined : node;
}
