// Plays setbacks that take several faults and orders in a row, which chance hardly ever lines up. The other profiles also shorten
// the intervals of stores and scheduler, so they cannot show that the defaults bring a cluster to rest within a minute.
import type { SimulationOutcome } from '../simulation.ts';
import { describeFailure } from '../violation-error.ts';
import { impossibleSplits, removalWithoutMajority } from './order-setbacks.ts';
import { overwrittenWrites } from './overwritten-writes.ts';
import {
  absenceDuringMerge,
  blankReplicaDuringMerge,
  removalWhileInstalling,
  slowLearner,
} from './replica-setbacks.ts';
import { type Setback, Stage } from './stage.ts';

/** Seeds take these in turn. */
export const setbacks: readonly Setback[] = [
  removalWhileInstalling,
  absenceDuringMerge,
  blankReplicaDuringMerge,
  impossibleSplits,
  removalWithoutMajority,
  slowLearner,
  overwrittenWrites,
];

/** The setback that a seed of the profile `recovery` plays. */
export function setbackOf(seed: number): Setback {
  return setbacks.at((seed - 1) % setbacks.length) as Setback;
}

/** Plays one seed of the profile `recovery`. A violation becomes part of the outcome; the promise does not reject. */
export async function simulateRecovery(seed: number): Promise<SimulationOutcome> {
  const setback = setbackOf(seed);
  const stage = new Stage(seed, setback);
  const { cluster, scheduler, trace } = stage;
  let message: string | undefined;
  try {
    await stage.open();
    await setback.play(stage);
    await stage.finish();
  } catch (error) {
    message = describeFailure(error);
  }
  return {
    ...cluster.coverage,
    seed,
    traceHash: trace.hash,
    virtualMs: cluster.world.nowMs,
    operations: scheduler.operators().length,
    regions: scheduler.regions().length,
    failure: message === undefined ? undefined : { message, tail: trace.tail() },
    history: undefined,
    elleHistory: undefined,
  };
}
