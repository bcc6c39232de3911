import type { Random } from '@flotilla/runtime';
import { type Aim, isAtLogSwitch } from './disk-steps.ts';

/** One power cut. */
export interface Cut {
  /** Whether the run begins on empty disks, or on those that the cut before has left. */
  readonly isOnNewDisks: boolean;
  /** The step to cut at, or the share of a whole run's bytes after which the cut comes. */
  readonly moment: Aim | number;
  /** Whether changes of names survive although they were not synced. */
  readonly keepsJournal: boolean;
}

type AimedCut = Cut & { readonly moment: Aim };

/** How often a whole run took each step: on empty disks, and on disks with data. */
export interface Survey {
  readonly onNewDisks: ReadonlyMap<string, number>;
  readonly onUsedDisks: ReadonlyMap<string, number>;
}

/** One cut in so many comes at a random moment, while aimed ones are left. */
const randomEvery = 5;

/**
 * Plans `count` cuts; without a count, as many as it takes to cut before and after every step that `isWanted`. The cuts after the
 * steps around a log switch come first, so that a short run has them too.
 */
export function planCuts(
  survey: Survey,
  count: number | undefined,
  random: Random,
  isWanted: (aim: Aim) => boolean = () => true,
): Cut[] {
  const aimed = aimedCuts(survey, random).filter(({ moment }) => isWanted(moment));
  const cuts: Cut[] = [];
  while (count === undefined ? aimed.length > 0 : cuts.length < count) {
    const next = (cuts.length + 1) % randomEvery === 0 ? undefined : aimed.shift();
    cuts.push(next ?? { isOnNewDisks: false, moment: random.fraction(), keepsJournal: random.fraction() < 0.5 });
  }
  return cuts;
}

function aimedCuts({ onNewDisks, onUsedDisks }: Survey, random: Random): AimedCut[] {
  const ranked: { readonly cut: AimedCut; readonly rank: number }[] = [];
  for (const step of [...new Set([...onNewDisks.keys(), ...onUsedDisks.keys()])].sort()) {
    for (const side of ['before', 'after'] as const) {
      for (const count of occurrences(step, onUsedDisks.get(step) ?? onNewDisks.get(step) ?? 1, random)) {
        const cut = {
          isOnNewDisks: !onUsedDisks.has(step),
          moment: { step, side, count },
          keepsJournal: side === 'after',
        };
        ranked.push({ cut, rank: random.fraction() - (side === 'after' && isAtLogSwitch(step) ? 1 : 0) });
      }
    }
  }
  return ranked.sort((a, b) => a.rank - b.rank).map(({ cut }) => cut);
}

/** The occurrences of a step to cut at: all of those around a log switch, and one of any other step. */
function occurrences(step: string, times: number, random: Random): number[] {
  if (isAtLogSwitch(step)) return Array.from({ length: times }, (_, position) => position + 1);
  // No run is like the surveyed one, and may take a frequent step less often.
  return [1 + random.integer(0, times <= 4 ? times : Math.ceil(times / 2))];
}
