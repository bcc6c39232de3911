import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFreePorts } from '../../../test-harness/src/processes/free-ports.ts';
import { eventually } from '../../../test-harness/test/until.ts';
import { callsAcrossRealms } from '../realm-program.ts';
import { InstalledProject } from './installed-project.ts';
import { callsUnderFakeTimers } from './ordinary-programs.ts';
import { simulationsWith } from './simulated-programs.ts';

// Jest and Next.js take 500 MB together, so that they are installed into this test's project and not into the checkout.

const tools = [
  'jest@30',
  'jest-environment-jsdom@30',
  'jsdom',
  'vitest@4',
  'next@16',
  'react@19',
  'react-dom@19',
  'abstract-level@3',
  'tsx@4',
  '@vercel/nft@1',
];

let project: InstalledProject;
let obstacle: string | undefined;
beforeAll(async () => {
  project = await InstalledProject.create();
  obstacle = await project.install((await project.pack()).tarball, ...tools);
}, 900_000);
afterAll(() => project?.remove(), 120_000);

const fakingTests = (runner: 'jest' | 'vi', when: string, load: string) => `
${when === 'before' ? `${runner}.useFakeTimers();` : ''}
const assert = ${load}('node:assert');
const { open } = ${load}('flotilla');
const advance = (ms) => ${runner}.advanceTimersByTime(ms);
test.each([':memory:', './${runner}-${when}'])('in %s', async (directory) => {
  ${when === 'before' ? '' : `${runner}.useFakeTimers();`}
  ${callsUnderFakeTimers}
}, 120_000);
`;

const connectingTest = `
jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
const { connect, open } = require('flotilla');
test("calls over the network work with the manual's setting", async () => {
  const db = await open('./serving', { listen: '127.0.0.1:PORT' });
  const client = await connect('127.0.0.1:PORT');
  await Promise.all(['a', 'b', 'c'].map((key) => client.collection('keys').put(key, 1)));
  expect(await db.collection('keys').getMany(['a', 'c'])).toEqual([1, 1]);
  await client.close();
  await db.close();
}, 120_000);
`;

const jestTests = `
const { open, TransactionError } = require('flotilla');

test('every entry has the exports of its ES module', () => {
  const entries = Object.keys(require('flotilla/package.json').exports).filter((name) => !/package.json|lease-thread/.test(name));
  const names = entries.map((name) => 'flotilla' + name.slice(1));
  const script = 'console.log(JSON.stringify(process.argv.slice(1).map((name) => Object.keys(require(name)))))';
  const real = JSON.parse(require('node:child_process').execFileSync(process.execPath, ['-e', script, ...names]));
  const sorted = (keys) => keys.filter((key) => key !== '__esModule').sort();
  expect(names.map((name) => sorted(Object.keys(require(name))))).toEqual(real.map(sorted));
});

test.each([{}, { shared: true }, { listen: '127.0.0.1:PORT' }])('values and errors are of this realm with %j', async (options) => {
  const db = await open('./realm', options);
  const things = db.collection('things', { values: 'structured' });
  const value = { at: new Date(0), tags: new Set([[1]]), bytes: Buffer.of(1) };
  await things.put('a', value);
  expect(await things.get('a')).toStrictEqual(value);
  await expect(things.put('a', () => {})).rejects.toThrow(TransactionError);
  await expect(things.put('a', () => {})).rejects.toBeInstanceOf(Error);
  await expect(open('./realm')).rejects.toMatchObject({ code: 'engineLocked' });
  await db.close();
}, 120_000);
`;

test('Jest runs tests in its default mode, also with fake timers', async ({ skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  const [port] = await findFreePorts(1);
  await project.write('jest/realm.test.js', jestTests.replace('PORT', String(port)));
  await project.write('jest/connecting.test.js', connectingTest.replaceAll('PORT', String(port)));
  for (const when of ['before', 'after'])
    await project.write(`jest/${when}.test.js`, fakingTests('jest', when, 'require'));
  expect(await project.run('jest', '--runInBand', '--roots', 'jest')).toEqual({ code: 0, output: '' });
}, 300_000);

test('Vitest runs tests with fake timers', async ({ skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  for (const when of ['before', 'after']) {
    await project.write(`vitest/${when}.test.mjs`, fakingTests('vi', when, 'await import'));
  }
  const { code, output } = await project.run('vitest', 'run', '--globals', '--dir', 'vitest');
  expect(code, output).toBe(0);
}, 300_000);

test('Jest and Vitest run tests under jsdom', async ({ skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  const [port] = await findFreePorts(1);
  const testOf = (load: string, folder: string) =>
    `test('calls', async () => { ${callsAcrossRealms(load, folder, port as number)} }, 120_000);`;
  await project.write('jest-dom/calls.test.js', testOf('require', 'jest-dom'));
  await project.write('vitest-dom/calls.test.mjs', testOf('await import', 'vitest-dom'));
  const jest = await project.run('jest', '--runInBand', '--env', 'jsdom', '--roots', 'jest-dom');
  expect(jest.code, jest.output).toBe(0);
  const vitest = await project.run('vitest', 'run', '--globals', '--environment', 'jsdom', '--dir', 'vitest-dom');
  expect(vitest.code, vitest.output).toBe(0);
}, 300_000);

test.for(['node', 'jsdom'])(
  'Jest and Vitest run simulations in the environment %s',
  { timeout: 300_000 },
  async (name, { skip }) => {
    if (obstacle !== undefined) skip(obstacle);
    const testOf = (load: string) => `test('simulations', async () => { ${simulationsWith(load)} }, 120_000);`;
    await project.write('jest-sim/sim.test.js', testOf('require'));
    await project.write('vitest-sim/sim.test.mjs', testOf('await import'));
    const jest = await project.run('jest', '--runInBand', '--env', name, '--roots', 'jest-sim');
    expect(jest.code, jest.output).toBe(0);
    const vitest = await project.run('vitest', 'run', '--globals', '--environment', name, '--dir', 'vitest-sim');
    expect(vitest.code, vitest.output).toBe(0);
  },
);

test.for(['commonjs', 'module'])('tsx runs a program of the type %s', async (type, { skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  const text =
    "import { open } from 'flotilla';\nopen().then((db) => db.collection('runs').increment('count')).then(console.log);";
  await project.write(`${type}/package.json`, JSON.stringify({ type }));
  await project.write(`${type}/program.ts`, text);
  expect(await project.run('tsx', `${type}/program.ts`)).toEqual({ code: 0, output: '1\n' });
});

test("the files that Vercel's tracer finds for a require are enough to use a database", async ({ skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  await project.write(
    'required.cjs',
    `require('flotilla').open(__dirname + '/data').then(async (db) => {
      console.log(await db.collection('runs').increment('count'));
      await db.close();
      console.log(Object.keys(require.cache).filter((file) => !file.startsWith(__dirname)));
    });`,
  );
  await project.write(
    'trace.mjs',
    `import { cpSync } from 'node:fs';
    import { nodeFileTrace } from '@vercel/nft';
    for (const file of (await nodeFileTrace(['required.cjs'])).fileList) cpSync(file, 'traced/' + file);`,
  );
  expect(await project.run('trace.mjs')).toMatchObject({ code: 0 });
  expect(await project.run('traced/required.cjs')).toEqual({ code: 0, output: '1\n[]\n' });
});

const route = (edition: number) => `
import { open } from 'flotilla';
export const dynamic = 'force-dynamic';
const db = await open('./site', { shared: true });
export async function GET() {
  const hits = await db.locks.withLock('hit', () => db.collection('pages').increment('hits'));
  return Response.json({ edition: ${edition}, hits });
}
`;

/** Runs Next.js while `use` asks it. */
async function serving(command: string, use: (ask: () => Promise<unknown>) => Promise<void>): Promise<void> {
  const [port] = await findFreePorts(1);
  const server = project.startFile('node_modules/next/dist/bin/next', command, '-H', '127.0.0.1', '-p', String(port));
  server.stdout?.resume();
  try {
    await use(async () => (await fetch(`http://127.0.0.1:${port}/hit`)).json());
  } finally {
    server.kill('SIGTERM');
    await once(server, 'exit');
  }
}

test('Next.js builds and serves a route without a setting, also through a hot reload', async ({ skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  await project.write('app/hit/route.js', route(1));
  const { code, output } = await project.run('next', 'build');
  expect(code, output).toBe(0);
  await serving('start', async (ask) => expect(await eventually(ask)).toEqual({ edition: 1, hits: 1 }));
  await serving('dev', async (ask) => {
    expect(await eventually(ask)).toEqual({ edition: 1, hits: 2 });
    await project.write('app/hit/route.js', route(2));
    await eventually(async () => expect(await ask()).toMatchObject({ edition: 2 }));
  });
}, 600_000);

test("a standalone build of Next.js with the manual's setting has the native addons", async ({ skip }) => {
  if (obstacle !== undefined) skip(obstacle);
  await project.write('app/hit/route.js', route(3));
  await project.write(
    'next.config.mjs',
    "export default { serverExternalPackages: ['flotilla'], output: 'standalone' };\n",
  );
  const { code, output } = await project.run('next', 'build');
  expect(code, output).toBe(0);
  const copied = await readdir(join(project.directory, '.next/standalone/node_modules'), { recursive: true });
  expect(copied).toContainEqual(expect.stringMatching(/classic-level.*\.node$/));
}, 600_000);
