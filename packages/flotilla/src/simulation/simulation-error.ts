import { inspect } from 'node:util';
import { describeEvent, type TimelineEvent } from './timeline.ts';

/** Why a seed has failed. */
export interface Failure {
  readonly reason: SimulationError['reason'];
  readonly cause: unknown;
}

const shownEvents = 20;

/** A seed of `simulate` has failed. The message ends with the last events of the timeline. */
export class SimulationError extends Error {
  override name = 'SimulationError';
  /** The option `seed` with this value repeats the run. */
  readonly seed: number;
  /** The program has thrown, a store has stopped, a machine has diverged or cannot be stored, the program has not ended in time, or two runs of the seed differ. */
  readonly reason: 'threw' | 'storeStopped' | 'machineFaulty' | 'timeout' | 'notDeterministic';
  /** All faults, calls and stops of stores, oldest first. It is not enumerable, because test runners would print all of it. */
  declare readonly timeline: readonly TimelineEvent[];

  constructor(seed: number, { cause, reason }: Failure, timeline: readonly TimelineEvent[]) {
    const lines = timeline.slice(-shownEvents).map(describeEvent).join('\n');
    const summary = Error.isError(cause) ? cause.message : inspect(cause);
    const advice = `Repeat it with { seed: ${seed} }. The last of ${timeline.length} events in error.timeline:`;
    super(`seed ${seed} has failed: ${summary}\n\n${advice}\n${lines}`, { cause });
    this.seed = seed;
    this.reason = reason;
    Object.defineProperty(this, 'timeline', { value: timeline });
  }

  /** Vitest prints every property of an error that lacks this method. */
  toJSON(): Pick<SimulationError, 'reason' | 'seed'> {
    return { seed: this.seed, reason: this.reason };
  }
}
