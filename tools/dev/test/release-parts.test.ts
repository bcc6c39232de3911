import { describe, expect, test } from 'vitest';
import { git } from '../src/release-check/checkout.mjs';
import { mutantsPart, seedsPart } from '../src/release-check/simulation-parts.mjs';
import { judgeFiles, soakPart } from '../src/release-check/soak-part.mjs';
import { root } from '../src/setup.mjs';

test('the soak tier has each file of tests once, and each check in one job', async () => {
  const checks = await soakPart.checks(1);
  const files = checks.flatMap((check) => check.split(' ')[1] ?? []);
  // Two steps share the seeds of this file.
  expect([...files, 'test/sim/test/seeds.test.ts'].sort()).toEqual(git(root, 'ls-files', '*.test.ts').sort());
  expect(checks).toEqual(expect.arrayContaining(['lint', 'seeds-1-of-2', 'seeds-2-of-2', 'chaos']));
  expect(soakPart.jobs(checks, 1, new Map()).flatMap((job) => job.checks)).toEqual(checks);
});

describe('the files of a job', () => {
  const checks = ['step a.test.ts', 'step b.test.ts'];
  const a = { file: 'a.test.ts', hasFailed: false, passed: 1, skipped: [] };
  const b = { ...a, file: 'b.test.ts' };
  const judge = (status: number, failures: string[], files = [a, b]) =>
    judgeFiles(checks, { failures, files }, { status, description: '' });

  test('are judged one by one, also for errors outside their tests', () => {
    const failure = 'b.test.ts: an error outside the tests';
    expect(judge(1, [failure])).toEqual([
      { check: checks[0], skipped: [], isEmpty: false },
      { check: checks[1], failure },
    ]);
  });

  test('do not pass without a report, or beside a failure that belongs to no file', () => {
    expect(judge(0, [], [a]).map(({ check }) => check)).toEqual([checks[0]]);
    expect(judge(1, [': an error outside the tests'])).toEqual([]);
    expect(judge(137, [])).toEqual([]);
  });

  test('do not pass when all their tests skip themselves', () => {
    expect(judge(0, [], [{ ...a, passed: 0 }])).toMatchObject([{ isEmpty: true }]);
  });
});

test('seeds go on around those that were played', () => {
  const jobs = seedsPart.jobs(['storm 7', 'storm 8', 'storm 10', 'life 11'], 7, new Map());
  expect(jobs.map(({ args }) => args.slice(-5, -2).join(' '))).toEqual([
    '--profile=storm --from=7 --seeds=2',
    '--profile=storm --from=10 --seeds=1',
    '--profile=life --from=11 --seeds=1',
  ]);
});

test('a hunt goes on at the seed that it had reached', () => {
  const jobs = mutantsPart.jobs(['storm a', 'storm b', 'storm c'], 1, new Map([['storm b', 501]]));
  expect(jobs.map(({ args }) => args.slice(1, -2).join(' '))).toEqual([
    '--only=a,c --seeds=2000',
    '--only=b --from=501 --seeds=1500',
  ]);
});
