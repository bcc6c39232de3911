import { describe, expect, test } from 'vitest';
import { Sources } from '../src/checks/sources.mjs';
import type { Context } from '../src/checks/terms.ts';
import { root } from '../src/setup.mjs';
import { certainFiles } from '../src/tiers/groups.mjs';
import { judgeFiles } from '../src/tiers/reports.mjs';
import { tierPart } from '../src/tiers/tier-part.mjs';

const sources = new Sources(root);

/** The checks of a tier and their jobs. */
async function planOf(tier: 'quick' | 'thorough' | 'soak') {
  const part = tierPart(tier);
  const checks = await part.checks({ sources } as Context);
  const jobs = part.jobs(checks, () => 7);
  const jobOf = (end: string) => jobs.find((job) => job.checks.some((check) => check.endsWith(end)));
  return { checks, jobs, jobOf, files: checks.flatMap((check) => / (.*\.test\.ts)$/.exec(check)?.[1] ?? []) };
}

test('the soak tier has each file of tests once, but none that runs a benchmark, and each check in one job', async () => {
  const { checks, jobs, files } = await planOf('soak');
  const tests = sources.paths.filter((path) => path.endsWith('.test.ts') && !/^tools\/bench\/.*\.soak\./.test(path));
  // Two steps share the seeds of this file.
  expect(files.sort()).toEqual([...tests, 'test/sim/test/seeds.test.ts'].sort());
  expect(checks).toEqual(expect.arrayContaining(['lint', 'types', 'house-rules', 'power-cuts', 'damaged-files']));
  expect(jobs.flatMap((job) => job.checks).sort()).toEqual(checks.sort());
});

test('the shorter tiers leave out only the files of the longer ones', async () => {
  const [quick, thorough, soak] = [await planOf('quick'), await planOf('thorough'), await planOf('soak')];
  expect(thorough.files.sort()).toEqual(soak.files.filter((file) => !file.includes('.soak.')).sort());
  const onlyThorough = /\.long\.|^test\/e2e\/(?!test\/main-job)|install\/(repository|folder)\./;
  expect(quick.files.sort()).toEqual([...new Set(thorough.files.filter((file) => !onlyThorough.test(file)))]);
});

test('a thorough run has the certain files first, real nodes in the lane of clusters, and stuck calls on a busy machine', async () => {
  const { jobOf } = await planOf('thorough');
  expect(certainFiles.filter((file) => jobOf(file)?.lane !== 'certain')).toEqual([]);
  const files = [
    '/kill-leader.test.ts',
    '/growing.long.test.ts',
    '/going-back.long.test.ts',
    'sim/test/life.long.test.ts',
  ];
  expect(files.map((file) => jobOf(file)?.lane)).toEqual(['cluster', 'cluster', 'cluster', 'shared']);
  expect(jobOf('/stuck-calls.long.test.ts')).toBeDefined();
  expect(Number(jobOf('e2e/test/stuck-calls.long.test.ts')?.environment?.['FLOTILLA_BUSY_LOOPS'])).toBeGreaterThan(1);
  expect(jobOf('power-cuts')?.args.join(' ')).toContain('--seed 7');
});

describe('the files of a job', () => {
  const checks = ['a', 'b'].map((name) => ({ name, file: `${name}.test.ts` }));
  const a = { file: 'a.test.ts', hasFailed: false, passed: 1, failed: 0, skipped: [], seconds: 1 };
  const b = { ...a, file: 'b.test.ts' };
  const judge = (status: number, failures: string[], files = [a, b]) =>
    judgeFiles(checks, { failures, files }, { status, description: 'killed' }).map(({ failure, failed }) => [
      failure,
      failed,
    ]);
  const passed = [undefined, 0];

  test('are judged one by one, also for errors outside their tests', () => {
    const failure = 'b.test.ts: an error outside the tests';
    expect(judge(1, [failure])).toEqual([passed, [failure, 1]]);
  });

  test('do not pass without a report, or beside a failure that belongs to no file, which counts once', () => {
    const stray = ': an error outside the tests';
    expect(judge(0, [], [a])).toEqual([passed, ['the file did not run', 1]]);
    expect(judge(1, [stray])).toEqual([
      [stray, 1],
      [stray, 0],
    ]);
    expect(judge(137, [])).toEqual([
      ['killed', 1],
      ['killed', 0],
    ]);
  });

  test('do not pass when all their tests skip themselves', () => {
    const files = [{ ...a, passed: 0 }, b];
    expect(judgeFiles(checks, { failures: [], files }, { status: 0, description: '' })).toMatchObject([
      { isEmpty: true },
      { isEmpty: false },
    ]);
  });
});
