import { afterEach, expect, test } from 'vitest';
import { InstalledProject } from './installed-project.ts';
import { doMainJob } from './main-job.ts';

// npm builds the package for this test, so only `npm run test:install` and a thorough run name the repository.

const repository = process.env['FLOTILLA_REPOSITORY'] ?? '';
let project: InstalledProject | undefined;
afterEach(() => project?.remove(), 120_000);

test.skipIf(repository === '')(
  'npm installs the package from a repository, and it does the main job',
  async (context) => {
    project = await InstalledProject.create();
    await project.write('.npmrc', 'allow-git=root\n');
    const obstacle = await project.install(`git+file://${repository}`);
    if (obstacle !== undefined) return context.skip(obstacle);
    expect((await project.run('flotilla', '--version')).code).toBe(0);
    await doMainJob(project);
  },
  1_200_000,
);
