import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';

const run = promisify(execFile);
const directory = mkdtempSync(join(tmpdir(), 'flotilla-young-'));
const oldMib = 4_096;
afterAll(() => rmSync(directory, { recursive: true }));

const nodes = [process.execPath, ...(process.env['FLOTILLA_OTHER_NODES'] ?? '').split(delimiter).filter(Boolean)];
const versions = await Promise.all(nodes.map((node) => run(node, ['--version'])));
const node24 = nodes[versions.findIndex(({ stdout }) => stdout.startsWith('v24.'))];

/** Writes a program that begins as a node does. */
function programOf(body: string): string {
  const file = join(directory, 'program.mjs');
  writeFileSync(file, `import '${new URL('../bin/young-generation.js', import.meta.url).href}';\n${body}`);
  return file;
}

async function youngMibOf(flags: string[], args: string[]): Promise<number> {
  const program = programOf(`import { getHeapStatistics } from 'node:v8';
    const youngMib = getHeapStatistics().heap_size_limit / 2 ** 20 - ${oldMib};
    console.log(JSON.stringify({ youngMib, pid: process.pid, args: process.argv.slice(2) }));`);
  const running = run(node24 as string, [`--max-old-space-size=${oldMib}`, ...flags, program, ...args]);
  const { stderr, stdout } = await running;
  const { pid, youngMib, ...rest } = JSON.parse(stdout);
  expect({ pid, stderr, ...rest }).toEqual({ pid: running.child.pid, stderr: '', args });
  return youngMib;
}

test.runIf(node24 !== undefined)(
  'on Node 24 a node limits its young generation, and stays the same process',
  async () => {
    expect(await youngMibOf([], ['--data-dir', 'a b'])).toBeLessThanOrEqual(48);
    expect(await youngMibOf(['--max-semi-space-size=64'], [])).toBe(192);
  },
);

test.runIf(node24 !== undefined)('a node keeps a descriptor that an option names', async () => {
  const program = programOf(`import { readFileSync } from 'node:fs';
    process.stdout.write(readFileSync(process.argv[2]));`);
  const { stdout } = await run('sh', ['-c', 'echo kept | "$0" "$1" /dev/fd/3 3<&0', node24 as string, program]);
  expect(stdout).toBe('kept\n');
});
