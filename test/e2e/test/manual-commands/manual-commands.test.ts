import { spawnSync } from 'node:child_process';
import { test } from 'vitest';
import { plan } from './plan.ts';
import { runSession } from './session.ts';
import { shownCommands } from './shown-commands.ts';

const { planned } = plan(shownCommands());

// Only Linux has further addresses on loopback.
test.runIf(process.platform === 'linux').for(planned)(
  '$name',
  { timeout: 600_000 },
  async ({ commands, needs }, { skip }) => {
    const missing = needs.filter((program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0);
    skip(missing.length > 0, `${missing.join(' and ')} must be installed`);
    await runSession(commands);
  },
);
