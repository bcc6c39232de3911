import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test.each([
  { command: 'exec', isBuilt: true, builds: false },
  { command: 'exec', isBuilt: false, builds: true },
  { command: 'install', isBuilt: true, builds: true },
])('under npm $command, `prepare` builds: $builds (built before: $isBuilt)', ({ builds, command, isBuilt }) => {
  const checkout = mkdtempSync(join(tmpdir(), 'flotilla-prepare-'));
  onTestFinished(() => rmSync(checkout, { recursive: true }));
  for (const file of ['tools/dev/src/prepare.mjs', 'tools/dev/src/setup.mjs', 'packages/runtime/startup']) {
    cpSync(new URL(`../../../${file}`, import.meta.url), join(checkout, file), { recursive: true });
  }
  const commands = join(checkout, 'packages/flotilla/dist/bin');
  mkdirSync(commands, { recursive: true });
  if (isBuilt) writeFileSync(join(commands, 'flotilla.js'), '');
  const options = { env: { npm_command: command }, encoding: 'utf8' } as const;
  const { status, stderr } = spawnSync(process.execPath, [join(checkout, 'tools/dev/src/prepare.mjs')], options);
  // This checkout has no packages, so an attempt to build ends with that complaint.
  expect([status, stderr]).toEqual(builds ? [1, expect.stringContaining('cannot be built')] : [0, '']);
});
