import { SimulatedWorld } from '@flotilla/runtime';
import { describeFailure } from '../../violation-error.ts';
import { Operation } from './operation.ts';
import { operatorDays } from './operator-days.ts';

const names = Object.keys(operatorDays);
const drawnDays = 3;
const limitMs = 3_600_000;

/** How the days of a seed ended. */
export interface DaysOutcome {
  readonly days: readonly string[];
  readonly restores: number;
  readonly failure: string | undefined;
}

/** Plays some days of an operator over one archive. The seeds take turns in their last day, so that a few of them have every day. */
export async function simulateDays(seed: number): Promise<DaysOutcome> {
  const world = new SimulatedWorld(seed);
  const operation = new Operation(world);
  const days: string[] = [];
  const play = async (): Promise<void> => {
    await operation.production.start(operation.options);
    await operation.workCalmly();
    for (let count = 0; count <= drawnDays; count += 1) {
      const name = count < drawnDays ? operation.draw(...names) : (names[seed % names.length] as string);
      days.push(name);
      await operatorDays[name]?.(operation);
      await operation.workCalmly();
    }
    await operation.judgeArchive();
    await operation.production.wipe();
  };
  let isOver = false;
  let failure: string | undefined = 'the days have not ended';
  void play()
    .then(() => undefined, describeFailure)
    .then((outcome) => {
      failure = outcome;
      isOver = true;
    });
  await world.runUntil(() => isOver, limitMs);
  return { days, restores: operation.restores, failure: failure && `${failure}; the days were: ${days.join(', ')}` };
}
