import { expect, it } from 'vitest';
import { parseIdleOptions } from '../src/idle/options.ts';
import { type IdleMeasurement, renderIdle, summarizeIdle } from '../src/idle/report.ts';

function round(program: IdleMeasurement['program'], round: number, percents: readonly number[]): IdleMeasurement[] {
  const rest = { residentBytes: 50e6, anonymousBytes: 20e6, wakeUpsPerSecond: 30 };
  return percents.map((cpuPercent, index) => ({ program, round, member: `${index}`, cpuPercent, ...rest }));
}

it('takes medians over the rounds, and compares with etcd within each', () => {
  const rows = summarizeIdle([
    ...[1, 2, 4].flatMap((percent, index) => round('etcd', index, [percent, percent])),
    ...round('flotilla-node', 0, [2, 4]),
    ...round('flotilla-node', 1, [1, 3]),
    ...round('flotilla-node', 2, [7, 9]),
  ]);
  expect(rows.map(({ cpuPercent }) => cpuPercent)).toEqual([
    { mean: 2, most: 2, ratio: undefined },
    { mean: 3, most: 4, ratio: 2 },
  ]);
  expect(renderIdle(rows)).toMatch(/flotilla-node\W+3\.00\W+4\.00\W+2\.00\W+50\W+50\W+1\.00\W+20\W+30/);
  expect(summarizeIdle(round('flotilla-node', 0, [1]))[0]?.cpuPercent.ratio).toBeUndefined();
});

it('names the option that cannot be used', () => {
  expect(() => parseIdleOptions(['--only', 'grpc'])).toThrow('--only: grpc is none of etcd, flotilla-etcd');
  expect(() => parseIdleOptions(['--seconds', '0'])).toThrow('--seconds: 0 is no number of seconds from 1');
});
