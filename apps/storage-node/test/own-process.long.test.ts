import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

/** Reports through an inherited descriptor, as a supervisor's lock is handed over. */
const preloadText = `
  import { writeSync } from 'node:fs';
  writeSync(3, 'preloaded\\n');
  process.on('exit', () => writeSync(3, 'flags: ' + process.execArgv.length + '\\n'));`;

test.each(['flotilla-node', 'flotilla-etcd'])('%s keeps its descriptors and flags, and preloads once', async (name) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-own-process-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [preload, report] = [join(directory, 'preload.mjs'), join(directory, 'report')];
  writeFileSync(preload, preloadText);
  const program = fileURLToPath(new URL(`../bin/${name}.js`, import.meta.url));
  const child = spawn(process.execPath, [`--import=${pathToFileURL(preload)}`, program, '--version'], {
    env: { ...process.env, NODE_OPTIONS: '' },
    stdio: ['ignore', 'ignore', 'inherit', openSync(report, 'a')],
  });
  expect(await once(child, 'exit')).toEqual([0, null]);
  expect(readFileSync(report, 'utf8')).toBe('preloaded\nflags: 1\n');
});
