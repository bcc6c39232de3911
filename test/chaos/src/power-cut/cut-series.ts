import type { Random } from '@flotilla/runtime';
import { type Cut, planCuts } from './cut-plan.ts';
import type { CutOutcome, CutRig } from './cut-rig.ts';
import { type Aim, needsFullSize } from './disk-steps.ts';

/** Complaints that are printed for one cut. */
const shownComplaints = 5;

/** The cuts that lost nothing, and the others. */
export interface Tally {
  passed: number;
  failed: number;
}

/** The outcome of a series. */
export interface Series extends Tally {
  /** The aims that a cut has met. */
  readonly met: readonly Aim[];
}

/**
 * Cuts the power `count` times, or before and after every step, and prints a line for each cut. The first two cuts end whole
 * runs, which show what steps there are. A cut that fails ends the series, so that its disks stay as they are. `metWhenSmall` are
 * the aims that a series of small runs has met; this series leaves them out, unless they need the full size.
 */
export async function playSeries(
  rig: Pick<CutRig, 'play'>,
  count: number | undefined,
  random: Random,
  say: (line: string) => void,
  metWhenSmall: readonly Aim[] = [],
): Promise<Series> {
  const tally = { passed: 0, failed: 0, met: [] as Aim[] };
  const totals = { aimed: 0, acknowledged: 0 };
  const play = async (cut: Cut): Promise<CutOutcome> => {
    const outcome = await rig.play(cut);
    const { acknowledged, complaints, isReached } = outcome;
    tally[complaints.length === 0 ? 'passed' : 'failed'] += 1;
    totals.aimed += Number(typeof cut.moment !== 'number');
    if (typeof cut.moment !== 'number' && isReached) tally.met.push(cut.moment);
    totals.acknowledged += acknowledged;
    const verdict = complaints.length === 0 ? 'ok' : 'not ok';
    say(`${verdict} ${tally.passed + tally.failed}: ${describe(cut, isReached)}; ${acknowledged} writes acknowledged`);
    for (const complaint of complaints.slice(0, shownComplaints)) say(`    ${complaint}`);
    if (complaints.length > shownComplaints) say(`    and ${complaints.length - shownComplaints} more`);
    return outcome;
  };
  const wholeRun = { moment: 1, keepsJournal: false };
  const onNewDisks = (await play({ ...wholeRun, isOnNewDisks: true })).steps;
  if (tally.failed > 0) return tally;
  const onUsedDisks = (await play({ ...wholeRun, isOnNewDisks: false })).steps;
  if (tally.failed > 0) return tally;
  const isWanted = ({ side, step }: Aim): boolean =>
    needsFullSize(step) || !metWhenSmall.some((met) => met.step === step && met.side === side);
  const cuts = planCuts({ onNewDisks, onUsedDisks }, count === undefined ? undefined : count - 2, random, isWanted);
  const stepCount = new Set([...onNewDisks.keys(), ...onUsedDisks.keys()]).size;
  say(`the runs take ${stepCount} kinds of steps; ${cuts.length} more cuts follow`);
  for (const cut of cuts) if (tally.failed === 0) await play(cut);
  say(
    `${tally.met.length} of ${totals.aimed} aimed cuts met their step; ${totals.acknowledged} writes were acknowledged`,
  );
  return tally;
}

function describe({ isOnNewDisks, moment }: Cut, isReached: boolean): string {
  const disks = isOnNewDisks ? 'on new disks, ' : '';
  if (typeof moment === 'number') return `${disks}after ${Math.round(100 * moment)} % of a run`;
  const aim = `${moment.side} ${moment.step} #${moment.count}`;
  return `${disks}${isReached ? aim : `after two runs, since the moment ${aim} did not come`}`;
}
