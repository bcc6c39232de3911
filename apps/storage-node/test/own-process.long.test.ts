import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

const nodes = [process.execPath, ...(process.env['FLOTILLA_OTHER_NODES'] ?? '').split(delimiter).filter(Boolean)];
const versions = await Promise.all(nodes.map((node) => promisify(execFile)(node, ['--version'])));
const cases = nodes.flatMap((node, at) =>
  ['flotilla-node', 'flotilla-etcd'].map((program) => ({ node, program, version: versions[at]?.stdout.trim() })),
);

/** Reports through an inherited descriptor, as a supervisor's lock is handed over. */
const preloadText = `
  import { writeSync } from 'node:fs';
  writeSync(3, 'preloaded\\n');
  process.on('exit', () => writeSync(3, 'flags: ' + process.execArgv.length + '\\n'));`;

test.each(cases)('$program on Node $version keeps its descriptors and flags, and preloads once', async (each) => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-own-process-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [preload, report] = [join(directory, 'preload.mjs'), join(directory, 'report')];
  writeFileSync(preload, preloadText);
  const program = fileURLToPath(new URL(`../bin/${each.program}.js`, import.meta.url));
  const child = spawn(each.node, [`--import=${pathToFileURL(preload)}`, program, '--version'], {
    env: { ...process.env, NODE_OPTIONS: '' },
    stdio: ['ignore', 'ignore', 'inherit', openSync(report, 'a')],
  });
  expect(await once(child, 'exit')).toEqual([0, null]);
  expect(readFileSync(report, 'utf8')).toBe('preloaded\nflags: 1\n');
});
