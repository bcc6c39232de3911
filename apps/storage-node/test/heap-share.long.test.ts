import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const module = new URL('../dist/heap-share.js', import.meta.url).href;
const print = `import('${module}').then((share) => console.log(share.coordinationHeapBytes() / 2 ** 20))`;
const inWorker = (options: object): string =>
  `new (require('node:worker_threads').Worker)(${JSON.stringify(print)}, ${JSON.stringify({ eval: true, ...options })})`;
const resourceLimits = { maxOldGenerationSizeMb: 200, maxYoungGenerationSizeMb: 100 };

async function shareMib(flags: readonly string[], program: string, NODE_OPTIONS = ''): Promise<number> {
  const env = { ...process.env, NODE_OPTIONS, FORCE_COLOR: '0' };
  return Number((await promisify(execFile)(process.execPath, [...flags, '-e', program], { env })).stdout);
}

test.each<[string, number, string[], string, string?]>([
  ['a flag', 96, ['--max-old-space-size=96'], print],
  ['a large young generation', 96, ['--max_old_space_size=96', '--max-semi-space-size=100'], print],
  ['NODE_OPTIONS', 128, [], print, '--max-old-space-size=128 --max-semi-space-size=64'],
  ['a flag beside NODE_OPTIONS', 96, ['--max-old-space-size=96'], print, '--max-old-space-size=128'],
  ['the limit of both generations', 252, ['--max-heap-size=300', '--max-semi-space-size=9'], print],
  ['the resource limits of a worker', 200, [], inWorker({ resourceLimits })],
  ['a flag that overrides those', 96, ['--max-old-space-size=96'], inWorker({ resourceLimits })],
  ['a flag that a worker does not see', 96, ['--max-old-space-size=96'], inWorker({ execArgv: [] })],
  ['another such flag', 200, ['--max-semi-space-size=128'], inWorker({ resourceLimits, execArgv: [] })],
])('the index gets a share of the old generation alone, with %s', async (_, oldMib, flags, program, options) => {
  expect(await shareMib(flags, program, options)).toBe(0.75 * (oldMib - 48));
});

test('without flags the share is the same as with any young generation', async () => {
  expect(await shareMib([], print)).toBeCloseTo(await shareMib(['--max-semi-space-size=256'], print), -0.5);
});
