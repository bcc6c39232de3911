import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import type { Cut } from '../src/power-cut/cut-plan.ts';
import { playSeries } from '../src/power-cut/cut-series.ts';
import type { Aim } from '../src/power-cut/disk-steps.ts';

/** Plays a series whose runs take `names`, and in which no cut meets the aim `missed`. */
async function seriesOver(names: readonly string[], missed: string, metWhenSmall?: readonly Aim[]) {
  const aims: string[] = [];
  const steps = new Map(names.map((name) => [name, 1]));
  const play = async ({ moment }: Cut) => {
    const aim = typeof moment === 'number' ? undefined : `${moment.side} ${moment.step}`;
    if (aim !== undefined) aims.push(aim);
    return { isReached: aim !== missed, acknowledged: 1, steps, complaints: [] };
  };
  const { met } = await playSeries({ play }, undefined, createSeededRandom(1), () => {}, metWhenSmall);
  return { aims: aims.sort(), met };
}

const bothSides = (names: readonly string[]) => names.flatMap((name) => [`before ${name}`, `after ${name}`]);

test('full runs are cut where no small run was, in the raft log, and at the first sync after a log switch', async () => {
  const atBothSizes = ['sync data/log', 'remove data/log/N.log', 'sync data/kv/N.log (number 1 since a log switch)'];
  const names = ['sync data/kv/N.log', 'sync data/kv/N.ldb', ...atBothSizes];
  const small = await seriesOver(names, 'after sync data/kv/N.ldb');
  expect(small.aims).toEqual(bothSides(names).sort());
  const full = await seriesOver([...names, 'remove data/kv/N.ldb'], '', small.met);
  expect(full.aims).toEqual(
    ['after sync data/kv/N.ldb', ...bothSides([...atBothSizes, 'remove data/kv/N.ldb'])].sort(),
  );
});
