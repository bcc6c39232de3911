import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';

const program = fileURLToPath(new URL('../dist/damage/main.js', import.meta.url));

test('an interrupted series ends its processes, removes its files and gives the verdict so far', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-interrupt-'));
  const series = spawn(process.execPath, [program, '--seed', '1', '--only', 'embedded', '--parallel', '1'], {
    env: { ...process.env, TMPDIR: directory },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => {
    series.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  const output = text(series.stdout);
  // The process that plays the runs names the folder of its templates after its id.
  const laneId = await vi.waitUntil(
    () => {
      const names = readdirSync(directory).flatMap((scratch) => readdirSync(join(directory, scratch)));
      return Number(/templates-(\d+)/.exec(names.join())?.[1]);
    },
    { timeout: 100_000 },
  );

  series.kill('SIGINT');

  expect(await once(series, 'exit')).toEqual([130, null]);
  expect(() => process.kill(laneId, 0)).toThrow('ESRCH');
  expect(await output).toMatch(/\n\d+ passed, 0 failed\n$/);
  expect(readdirSync(directory)).toEqual([]);
});
