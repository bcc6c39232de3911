import { setImmediate } from 'node:timers/promises';
import type { MemoryLogger, Random } from '@flotilla/runtime';
import { waitUntil } from '@flotilla/test-harness';
import { doHarm, type Harm } from './harm.ts';
import type { RunPlan } from './run-plan.ts';
import type { Place } from './subject.ts';

/**
 * How a run has ended well.
 *
 * - `right`: every read gave the right data, and no damage was left to find.
 * - `healed`: the same, after a repair that needed no person.
 * - `partly refused`: reads of the damaged keys were refused by name, and all others were right.
 * - `refused`: the start was refused by name.
 */
export const outcomes = ['right', 'healed', 'partly refused', 'refused'] as const;
/** One of {@link outcomes}. */
export type Outcome = (typeof outcomes)[number];

/** One run, whose directories have been copied from a template. */
export class Run {
  readonly plan: RunPlan;
  readonly place: Place;
  readonly random: Random;
  readonly logger: MemoryLogger;
  /** The generation that was written last. */
  generation: number;
  harm: Harm | undefined;

  constructor(plan: RunPlan, place: Place, random: Random, logger: MemoryLogger) {
    this.plan = plan;
    this.place = place;
    this.random = random;
    this.logger = logger;
    this.generation = plan.generations;
  }

  /** Damages a file in the first of the directories that has one of the plan's kind, and returns that directory. */
  async damage(directories: readonly string[]): Promise<string> {
    const limitMs = this.plan.moment === 'running' ? 30_000 : 0;
    const directory = await waitUntil(
      `a file of the kind ${this.plan.kind}`,
      () => this.#damageNow(directories),
      limitMs,
    );
    // The product shares this thread, so it cannot hear of the write before the event loop has polled, as it does between two immediates.
    await setImmediate();
    await setImmediate();
    return directory;
  }

  #damageNow(directories: readonly string[]): string | undefined {
    return directories.find((directory) => {
      this.harm = doHarm(directory, this.plan, this.random);
      return this.harm !== undefined;
    });
  }
}
