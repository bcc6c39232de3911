import { checkOf } from './complaint.ts';
import type { Controls } from './controls.ts';
import type { Mutant } from './mutant.ts';
import { seedCpuLimitMs } from './player-message.ts';
import { type Play, PlayerProcess } from './player-process.ts';

/** The outcome of testing a mutant. */
export type HuntResult =
  | {
      readonly type: 'caught';
      readonly mutant: Mutant;
      readonly seed: number;
      /** How many seeds were played with the bug. */
      readonly seeds: number;
      readonly check: string;
      readonly complaint: string;
    }
  | { readonly type: 'missed'; readonly mutant: Mutant; readonly seeds: number };

/** The options of the search for a seed that catches a mutant. */
export interface HuntOptions {
  readonly from: number;
  readonly seeds: number;
  /** The seed that has caught each mutant before, by the mutant's id. That seed is played first. */
  readonly firstTries: ReadonlyMap<string, number>;
  readonly controls: Controls;
  /** Called for seeds that fail, or take long, even without the bug; they do not count as catching it. */
  readonly onFailedControl: (mutant: Mutant, seed: number, complaint: string) => void;
  /** Called for each seed that passes with the bug; `seeds` counts those played. */
  readonly onProgress: (mutant: Mutant, seeds: number) => void;
}

/**
 * Why a failure does not count as catching the bug, given the same seed without the bug. A seed that times out counts
 * only if it ends well within the limit without the bug.
 */
export function objectionTo(play: Play, without: Play): string | undefined {
  if (without.complaint !== undefined) return without.complaint;
  if (!play.isEndless || without.cpuMs < seedCpuLimitMs / 4) return undefined;
  return `it needs ${Math.round(without.cpuMs / 1_000)} s of the processor without the bug`;
}

/** The seeds of a hunt in their order, each once: the first try, and then `seeds` seeds from `from` on. */
export function* seedsToPlay(firstTry: number | undefined, from: number, seeds: number): Generator<number> {
  if (firstTry !== undefined) yield firstTry;
  for (let seed = from; seed < from + seeds; seed += 1) if (seed !== firstTry) yield seed;
}

/** Plays seeds with a bug until one fails that passes without it. */
export async function hunt(
  mutant: Mutant,
  options: HuntOptions,
  track: (player: PlayerProcess) => void,
): Promise<HuntResult> {
  const { profile } = mutant;
  const player = new PlayerProcess(mutant.id);
  track(player);
  let count = 0;
  try {
    for (const seed of seedsToPlay(options.firstTries.get(mutant.id), options.from, options.seeds)) {
      count += 1;
      const play = await player.play({ profile, seed });
      const { complaint } = play;
      if (complaint === undefined) {
        options.onProgress(mutant, count);
        continue;
      }
      const without = await options.controls.play({ profile, seed });
      const objection = objectionTo(play, without);
      if (objection === undefined)
        return { type: 'caught', mutant, seed, seeds: count, check: checkOf(complaint), complaint };
      options.onFailedControl(mutant, seed, objection);
    }
    return { type: 'missed', mutant, seeds: count };
  } finally {
    player.stop();
  }
}
