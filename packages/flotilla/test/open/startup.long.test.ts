// What the entries and commands do to Node.js before they run (`runtime/startup`).
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const home = join(import.meta.dirname, '../..');
const manifest = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));
const entries = Object.values<string | Record<string, string>>(manifest.exports)
  .flatMap((target) => (typeof target === 'string' ? [] : [target['default'], target['require']]))
  .flatMap((path) => (path === undefined ? [] : join(home, path)));
const commands = [...Object.values<string>(manifest.bin), ...globSync('../../apps/*/bin/flotilla*.js', { cwd: home })];

/** Resolves with the outputs, and with the exit code or the signal of a failure. */
function node(...args: string[]): Promise<{ stdout: string; stderr: string; code?: number; signal?: string }> {
  return promisify(execFile)(process.execPath, args, { cwd: home }).catch((failure) => failure);
}

const preload = (code: string) => ['--import', `data:text/javascript,${encodeURIComponent(code)}`];
const asVersion = (value: string) => preload(`Object.defineProperty(process.versions, 'node', { value: '${value}' })`);
const withPolyfill = ['--no-harmony-temporal', ...preload('globalThis.Temporal = {}')];
const unsupported = [
  ['26.14.9', asVersion('26.14.9'), /needs Node\.js 26\.15 or later, and this is 26\.14\.9\. Install/],
  ['24.20.0', asVersion('24.20.0'), /needs Node\.js 26\.15 or later/],
  ['a build without Temporal', withPolyfill, /needs Temporal.*Install an official build/],
] as const;

test.for(unsupported)('every entry refuses %s before it loads a bundle', async ([, flags, message]) => {
  const program = `(async () => {
    const errors = [];
    for (const entry of ${JSON.stringify(entries)}) {
      try {
        await (entry.endsWith('.cjs') ? require(entry) : import(require('node:url').pathToFileURL(entry)));
      } catch ({ code, message }) {
        errors.push({ code, message });
      }
    }
    const bundles = Object.values(require.cache).filter(({ id, loaded }) => loaded && /dist.bundle/.test(id));
    console.log(JSON.stringify({ errors, bundles: bundles.length }));
  })()`;
  const refusal = { code: 'unsupportedNode', message: expect.stringMatching(message) };
  const { stdout } = await node(...flags, '--eval', program);
  expect(JSON.parse(stdout)).toEqual({ errors: entries.map(() => refusal), bundles: 0 });
});

test.for(commands)('%s refuses a build without Temporal in one line', async (command) => {
  const { code, stderr } = await node('--no-harmony-temporal', command, '--version');
  expect([code, stderr]).toEqual([78, expect.stringMatching(/^Flotilla needs Temporal.*\n$/)]);
});

test('the oldest version of the manifest and the next major version are taken', async () => {
  for (const version of [`${manifest.engines.node.slice('>='.length)}.0`, '27.0.0']) {
    expect((await node(...asVersion(version), manifest.bin.flotilla, '--version')).stdout).toContain(manifest.version);
  }
});

/** Optimized code compares new short arrays while collections run, and has seen a shape that is garbage by then. */
const hotComparisons = `
  for (let round = 0; round < 10; round += 1) {
    const compare = new Function('shape', 'count', \`let sum = \${round};
      while (count--) {
        sum += Buffer.compare(new Uint8Array(64), new Uint8Array(64)) + shape.x;
        if (count % 20 === 0) globalThis.kept = new ArrayBuffer(1 << 20);
      }
      return sum;\`);
    const lasting = { x: 1 };
    %PrepareFunctionForOptimization(compare);
    (() => {
      const brief = new (class { x = 1 })();
      for (const shape of [brief, lasting, brief, lasting]) compare(shape, 30);
      %OptimizeFunctionOnNextCall(compare);
      compare(brief, 30);
    })();
    compare(lasting, 6_000);
  }
  console.log('survived');`;
const inThread = (code: string) =>
  `new (require('node:worker_threads').Worker)(${JSON.stringify(code)}, { eval: true });`;

test.for([
  ['after an import', `import('flotilla').then(() => { ${hotComparisons} });`],
  ['in a thread of a program that has required an entry', `require('flotilla/raft'); ${inThread(hotComparisons)}`],
  ['in a thread that requires the package', inThread(`require('flotilla'); ${hotComparisons}`)],
] as const)('fast API calls do not abort the process %s', async ([, program]) => {
  expect(await node('--allow-natives-syntax', '--eval', program)).toEqual({ stdout: 'survived\n', stderr: '' });
});

test('every command turns fast API calls off', async () => {
  // The tag of the code cache is a hash of V8's flags.
  const tag = preload("import v8 from 'node:v8'; process.on('exit', () => console.error(v8.cachedDataVersionTag()));");
  const { stderr: wanted } = await node('--no-turbo-fast-api-calls', ...tag, '--eval', '');
  expect((await node(...tag, '--eval', '')).stderr).not.toBe(wanted);
  for (const command of commands) expect((await node(...tag, command, '--version')).stderr, command).toBe(wanted);
});
