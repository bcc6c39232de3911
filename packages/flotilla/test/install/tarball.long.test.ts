import { lstat, readdir, readFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { InstalledProject } from './installed-project.ts';
import { doMainJob } from './main-job.ts';
import {
  endsWithoutClose,
  namesTheBundlerSetting,
  runsUnderFakeTimers,
  sharesAmongWorkers,
} from './ordinary-programs.ts';
import { simulates } from './simulated-programs.ts';
import { checkTypes } from './type-check.ts';

// The package as people install it: the packed tarball alone, in an empty project outside the checkout.

let project: InstalledProject;
let obstacle: string | undefined;
let paths: readonly string[];
beforeAll(async () => {
  project = await InstalledProject.create();
  const packed = await project.pack();
  paths = packed.files;
  obstacle = await project.install(packed.tarball);
}, 900_000);
afterAll(() => project?.remove(), 120_000);

test('holds what it needs and no leftovers', () => {
  expect(paths).toContain('README.md');
  expect(paths).toContain('docs/changelog.md');
  expect(paths).toContain('dist/coordination/dist/session/worker/entry.js');
  expect(paths.filter((path) => /\.(map|tsbuildinfo|cache)$|\/test\//.test(path))).toEqual([]);
});

test('has every file that its pages link to', async () => {
  const pages = paths.filter((path) => path.endsWith('.md'));
  expect(pages).toContain('docs/getting-started.md');
  for (const page of pages) {
    const text = await readFile(new URL(`../../${page}`, import.meta.url), 'utf8');
    const targets = [...text.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, file = '']) =>
      posix.join(page, '..', file),
    );
    expect({ page, missing: targets.filter((target) => !paths.includes(target)) }).toEqual({ page, missing: [] });
  }
});

test('installs at most 50 MiB of files', async (context) => {
  if (obstacle !== undefined) return context.skip(obstacle);
  const folder = join(project.directory, 'node_modules');
  const found = await Promise.all(
    (await readdir(folder, { recursive: true })).map((path) => lstat(join(folder, path))),
  );
  expect(found.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0)).toBeLessThan(50 * 2 ** 20);
});

test('has types for TypeScript 5.9 and 7, however modules are resolved', async (context) => {
  const lack = obstacle ?? (await checkTypes(project));
  if (lack !== undefined) return context.skip(lack);
}, 300_000);

test.for([
  ['lets a script end that forgets to close, unless it watches, works or holds a lock', endsWithoutClose],
  ['runs under the fake timers of node:test, whether they come before or after the import', runsUnderFakeTimers],
  ['simulates a program under node:test, and fails the seed of an unhandled rejection', simulates],
  ['shares a directory among the workers of node:cluster, of which the holder is killed', sharesAmongWorkers],
  ['names the setting when a bundler has swallowed the native addon', namesTheBundlerSetting],
] as const)('%s', { timeout: 300_000 }, async ([, check], context) => {
  if (obstacle !== undefined) return context.skip(obstacle);
  await check(project);
});

// `npm run test:install` does the same job with the package from the repository.
test.skipIf(process.env['FLOTILLA_SOAK'] === '0')(
  'does the main job',
  async (context) => {
    if (obstacle !== undefined) return context.skip(obstacle);
    await doMainJob(project);
  },
  300_000,
);
