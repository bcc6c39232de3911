import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { playLanes } from '../src/checks/lanes.mjs';
import type { Lane } from '../src/checks/terms.ts';

const lanes: Lane[] = ['background', 'shared', 'cluster', 'quiet', 'alone', 'certain'];

/** Plays seven jobs of each lane, and returns the lanes of the running jobs at each start. */
async function play(cores: number, backgroundTurns: number, failing?: Lane): Promise<Lane[][]> {
  const tasks = lanes.flatMap((lane) => Array.from({ length: 7 }, (_, place) => ({ job: { lane }, place })));
  const running = new Set<(typeof tasks)[number]>();
  const moments: Lane[][] = [];
  const run = async (task: (typeof tasks)[number]) => {
    const { lane } = task.job;
    running.add(task);
    moments.push([...running].map(({ job }) => job.lane));
    for (let turns = lane === 'background' ? backgroundTurns : 1 + task.place; turns > 0; turns -= 1) await turn();
    running.delete(task);
    return lane !== failing;
  };
  expect(await playLanes(tasks, cores, run, new AbortController().signal)).toBe(failing !== 'certain');
  return moments;
}

test.for([1, 2, 4].flatMap((cores) => [1, 100].map((turns) => ({ cores, turns }))))(
  'on $cores cores, beside a background of $turns turns, each job runs once and has only what its lane allows beside it',
  async ({ cores, turns }) => {
    const moments = await play(cores, turns, 'cluster');
    const most = (...some: Lane[]) =>
      Math.max(...moments.map((now) => now.filter((lane) => some.includes(lane)).length));
    const beside = (lane: Lane) => [...new Set(moments.filter((now) => now.includes(lane)).flat())].sort();
    expect(moments).toHaveLength(7 * lanes.length);
    expect(moments.slice(0, 7).flat()).toEqual(moments.flat().filter((lane) => lane === 'certain'));
    expect([most('cluster'), most('quiet'), most('alone')]).toEqual([cores, 1, 1]);
    expect(most('cluster', 'shared')).toBe(turns === 1 ? 2 * cores : cores + 1);
    expect([beside('alone'), beside('quiet')]).toEqual([['alone'], ['background', 'quiet']]);
  },
);

test('a certain job that fails stops those beside it, and no further job begins', async () => {
  expect(await play(2, 1, 'certain')).toEqual([['certain'], ['certain', 'certain']]);
  const tasks = [false, true].map((fails) => ({ job: { lane: 'certain' as const }, fails }));
  const run = async ({ fails }: { fails: boolean }, stop: AbortSignal) =>
    !fails && once(stop, 'abort').then(() => true);
  expect(await playLanes(tasks, 2, run, new AbortController().signal)).toBe(false);
});
