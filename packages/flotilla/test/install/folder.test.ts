import { afterEach, expect, test } from 'vitest';
import { InstalledProject } from './installed-project.ts';

// npm builds the package for this test, so only `npm run test:install` and a thorough run name the repository.

const repository = process.env['FLOTILLA_REPOSITORY'] ?? '';
let project: InstalledProject | undefined;
afterEach(() => project?.remove(), 120_000);

test.skipIf(repository === '')(
  'npm installs the package from a folder, for programs and commands',
  async (context) => {
    project = await InstalledProject.create();
    const obstacle = await project.install(repository);
    if (obstacle !== undefined) return context.skip(obstacle);
    await project.write(
      'program.mjs',
      `import { open } from 'flotilla';
      const db = await open();
      await db.put('ship', 'Endurance');
      console.log(await db.get('ship'));
      await db.close();`,
    );
    expect(await project.run('program.mjs')).toEqual({ code: 0, output: 'Endurance\n' });
    expect((await project.run('flotilla', '--version')).code).toBe(0);
  },
  600_000,
);
