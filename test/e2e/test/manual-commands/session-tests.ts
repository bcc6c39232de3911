import { spawnSync } from 'node:child_process';
import { test } from 'vitest';
import { plan } from './plan.ts';
import { runSession } from './session.ts';
import { shownCommands } from './shown-commands.ts';

/** The sessions take minutes together, so each subject has a file of tests, and the files can run side by side. */
type Subject = 'cluster' | 'etcd' | 'other';

function subjectOf(sessionName: string): Subject {
  if (sessionName.includes('etcd')) return 'etcd';
  return /playground|permissions/.test(sessionName) ? 'cluster' : 'other';
}

/** Declares a test for each session of a subject. */
export function testSessions(subject: Subject): void {
  const planned = plan(shownCommands()).planned.filter(({ name }) => subjectOf(name) === subject);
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
}
