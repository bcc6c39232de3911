import { createSeededRandom, type Random } from '@flotilla/runtime';

/** The ways in which the product is run. */
export const subjectNames = ['embedded', 'node', 'cluster'] as const;
/** One of {@link subjectNames}. */
export type SubjectName = (typeof subjectNames)[number];

/** The kinds of files that are damaged. `table-index` is a table's filter, index and footer; `other` is every file of no other kind. */
export const fileKinds = [
  'level-log',
  'table-data',
  'table-index',
  'manifest',
  'current',
  'raft-log',
  'scheduler',
  'marker',
  'other',
  'snapshot',
] as const;
/** One of {@link fileKinds}. */
export type FileKind = (typeof fileKinds)[number];

/** When the damage is done: after a clean stop, after a kill, or while the product runs. */
export const moments = ['stopped', 'killed', 'running'] as const;

/** What one run does. Its seed alone decides. */
export interface RunPlan {
  readonly seed: number;
  readonly subject: SubjectName;
  readonly kind: FileKind;
  readonly moment: (typeof moments)[number];
  /** How many times the product has been started and written to before. Each start turns LevelDB's log into a table. */
  readonly generations: number;
  /** The size of the block that is zeroed; 0 flips one bit instead. */
  readonly zeroedBytes: number;
}

/** A run in a cluster takes several times as long as the others, so it is one of five. */
const rotation = ['embedded', 'node', 'embedded', 'node', 'cluster'] as const;

/** The plan of a seed. */
export function planOf(seed: number): RunPlan {
  const random = createSeededRandom(seed).fork('plan');
  const subject = rotation[seed % rotation.length] as SubjectName;
  const isCluster = subject === 'cluster';
  return {
    seed,
    subject,
    // A sole store sends no snapshots.
    kind: pick(isCluster ? fileKinds : fileKinds.filter((kind) => kind !== 'snapshot'), random),
    moment: pick(moments, random),
    // With the fourth table LevelDB compacts: not yet, at the start after the damage, or before it.
    generations: pick(isCluster ? [3] : [3, 4, 6], random),
    zeroedBytes: pick([0, 0, 512, 4096], random),
  };
}

/** The plans of the first `runs` seeds from `firstSeed` on that have every word of `only` as their subject, kind or moment. */
export function plansOf(firstSeed: number, runs: number, only: readonly string[]): RunPlan[] {
  const plans: RunPlan[] = [];
  for (let seed = firstSeed; plans.length < runs; seed += 1) {
    const plan = planOf(seed);
    const words: readonly string[] = [plan.subject, plan.kind, plan.moment];
    if (only.every((word) => words.includes(word))) plans.push(plan);
    if (plans.length === 0 && seed > firstSeed + 10_000) throw new Error(`no run is ${only.join(' and ')}`);
  }
  return plans;
}

/** One of the items, which are not empty. */
export function pick<T>(items: readonly T[], random: Random): T {
  return items[random.integer(0, items.length)] as T;
}
