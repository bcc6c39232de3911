import { expect, test } from 'vitest';
import { LogBacklog } from '../src/log-backlog.ts';
import { createSeededRandom } from '../src/seeded-random.ts';

test.each([1, 2, 3, 4, 5])('every line is written whole, or told of at the place of its gap (seed %i)', (seed) => {
  const random = createSeededRandom(seed);
  const backlog = new LogBacklog(200);
  backlog.noticeOf = (count) => `<gap ${count}>\n`;
  const written: Buffer[] = [];
  const write = (most: number): void => {
    const bytes = backlog.next(random.integer(0, 60)).subarray(0, most);
    written.push(bytes);
    backlog.wrote(bytes.length);
  };
  let added = 0;
  const add = (): void => backlog.add(`<line ${added++} ü>\n`);
  for (let step = 0; step < 3_000; step += 1) {
    const draw = random.fraction();
    if (draw < 0.5 || backlog.isEmpty) add();
    else if (draw < 0.97) write(random.integer(0, 30));
    // A line that lacks only its line end would look whole.
    else if (backlog.next(60)[0] !== 0x0a) backlog.failed();
  }
  add();
  while (!backlog.isEmpty) write(1_000);

  let [expected, told] = [0, 0];
  for (const line of Buffer.concat(written).toString().split('\n')) {
    // A line that a failure has cut is ended before the next one begins.
    expect(line.lastIndexOf('<')).toBeLessThanOrEqual(0);
    const [, kind, number] = /^<(line|gap) (\d+)( ü)?>$/.exec(line) ?? [];
    if (kind === undefined) continue;
    if (kind === 'line') expect(Number(number)).toBe(expected++);
    else [expected, told] = [expected + Number(number), told + Number(number)];
  }
  expect([expected, backlog.dropped]).toEqual([added, told]);
  expect(told).toBeGreaterThan(100);
});
