import { createSeededRandom } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import type { Cut } from '../src/power-cut/cut-plan.ts';
import { playSeries } from '../src/power-cut/cut-series.ts';

test('the shares of a series of power cuts aim at each step once, although their surveys differ', async () => {
  const names = Array.from({ length: 30 }, (_, place) => `sync file-${place}`);
  const aims: string[] = [];
  for (let number = 1; number <= 4; number += 1) {
    const steps = new Map([...names.slice(number), ...names.slice(0, number)].map((name) => [name, number]));
    const play = async ({ moment }: Cut) => {
      if (typeof moment !== 'number') aims.push(`${moment.side} ${moment.step}`);
      return { isReached: true, acknowledged: 1, steps, complaints: [] };
    };
    await playSeries({ play }, undefined, createSeededRandom(number), () => {}, { number, count: 4 });
  }
  expect(aims.sort()).toEqual(names.flatMap((name) => [`before ${name}`, `after ${name}`]).sort());
});
