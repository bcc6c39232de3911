import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

const autogroup = '/proc/self/autogroup';
const script = `await (await import('${new URL('../src/checks/session-priority.mjs', import.meta.url)}')).lowerOwnSession();
  process.stdout.write(fs.readFileSync('${autogroup}'));`;
const groupAfterLowering = (detached: boolean) =>
  text(spawn(process.execPath, ['-e', script], { detached, stdio: ['ignore', 'pipe', 'inherit'] }).stdout);

test.runIf(existsSync(autogroup))('a check lowers a session of its own, and not that of its caller', async () => {
  const before = readFileSync(autogroup, 'utf8');
  expect(await groupAfterLowering(true)).toMatch(/ nice 10\n$/);
  expect(await groupAfterLowering(false)).toBe(before);
});
