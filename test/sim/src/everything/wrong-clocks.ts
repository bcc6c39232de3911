import type { Random, Timers } from '@flotilla/runtime';
import type { Clocks } from './everything-plan.ts';

/** The wall clocks of a stage. */
export interface WallClocks {
  jump(byMs: number): void;
  /** Stops the clocks, or lets them run on from where they stand. */
  standStill(isStill: boolean): void;
}

/** Does to the clocks what the plan says, until it is over. They then run at the true rate, and stay as wrong as they are. */
export async function disturbClocks(
  kind: Clocks,
  clocks: WallClocks,
  random: Random,
  timers: Pick<Timers, 'sleep'>,
  isOver: () => boolean,
): Promise<void> {
  while (kind !== 'true' && !isOver()) {
    if (kind === 'standing still') clocks.standStill(true);
    // The scheduler's time stands still behind a small step, and goes on by the monotonic clock behind a large one.
    if (kind === 'stepping back') clocks.jump(-(random.fraction() < 0.9 ? random.integer(20, 150) : 20_000));
    if (kind === 'jumping ahead') clocks.jump(random.fraction() < 0.9 ? random.integer(1, 1_000) : 20_000);
    await timers.sleep(kind === 'standing still' ? random.integer(500, 2_000) : random.integer(50, 400));
    clocks.standStill(false);
    if (kind === 'standing still') await timers.sleep(random.integer(1, 50));
  }
}
