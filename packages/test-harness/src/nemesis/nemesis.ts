import type { Random } from '@flotilla/runtime';
import type { TestCluster, TestNode } from '../cluster/test-cluster.ts';

/** What a simulation adds to the faults of stores. */
export interface NemesisHooks {
  /** Awaited before a crash or a power cut, such as to begin writes. */
  beforeCrash?(random: Random): Promise<void>;
  /** Awaited before a store crashes between two events. */
  beforePlainCrash?(node: TestNode): Promise<void>;
  /** Awaited at the end of a store's pause, before the store gets its messages. */
  beforeResume?(node: TestNode): Promise<void> | undefined;
  /** Whether a node is gone for good. */
  isLost?(node: TestNode): boolean;
  /** Replaces a node that does not open, if the simulation has caused this error. */
  replace?(node: TestNode, error: unknown): Promise<void> | undefined;
}

/** A simulated cluster, and what faults have done to its stores. */
export interface Nemesis {
  readonly cluster: TestCluster;
  /** The durations of faults are multiplied by `timeScale`. */
  readonly plan: { readonly timeScale: number };
  readonly trace: { note(text: string): void };
  readonly isOver: () => boolean;
  /** Stores whose disk was made to fail, and which therefore may stop. */
  readonly excused: Set<TestNode>;
  /** Stores that are being opened. */
  readonly opening: Set<TestNode>;
  /** Stores that stand still. */
  readonly paused: Set<TestNode>;
  readonly hooks: NemesisHooks;
}

/** One kind of fault, as a function that injects it once. */
export type Fault<Context = Nemesis> = (context: Context, random: Random) => Promise<void> | void;

/** Injects a fault again and again until the faults are over, with pauses of `gapMs` on average. */
export async function repeatFault<Context extends Nemesis>(
  fault: Fault<Context>,
  context: Context,
  random: Random,
  gapMs: number,
): Promise<void> {
  const { isOver, plan } = context;
  while (!isOver()) {
    await pass(context, (random.fraction() * 2 * gapMs) / plan.timeScale);
    if (!isOver()) await fault(context, random);
  }
}

/** Lets time pass, at the cluster's pace. */
export function pass({ cluster, plan }: Pick<Nemesis, 'cluster' | 'plan'>, ms: number): Promise<void> {
  return cluster.clock.timers.sleep(ms * plan.timeScale);
}

/** A random running store that no other fault is acting on; `undefined` when the draw finds none. */
export function randomNode({ cluster, excused }: Nemesis, random: Random): TestNode | undefined {
  const node = cluster.nodes[random.integer(0, cluster.nodes.length)];
  return node?.store === undefined || excused.has(node) ? undefined : node;
}

/** A running store, the leader of some region half of the time. */
export function nodeOrLeader(context: Nemesis, random: Random): TestNode | undefined {
  const node = randomNode(context, random);
  const regions = context.cluster.scheduler.regions();
  const led = regions[random.integer(0, Math.max(1, regions.length))]?.region.id;
  if (led === undefined || random.fraction() < 0.5) return node;
  return context.cluster.leader(led) ?? node;
}
