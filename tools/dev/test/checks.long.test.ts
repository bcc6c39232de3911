import { spawnSync } from 'node:child_process';
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { createVitest, parseCLI } from 'vitest/node';
import { checksOf } from '../src/checks/list.mjs';
import { resultOf } from '../src/checks/results.mjs';
import { root } from '../src/setup.mjs';

/** The files that Vitest finds for the arguments of a check, in all of its shards. */
async function filesOf(args: string[]) {
  const { filter, options } = parseCLI(['vitest', 'run', ...args.slice(args.indexOf('--no-cache'))]);
  const vitest = await createVitest('test', { root: join(root, options.root ?? ''), watch: false });
  vitest.getRootProject().config.exclude = ['**/node_modules/**', ...(options.exclude ?? [])];
  const found = await vitest.globTestSpecifications(filter).finally(() => vitest.close());
  return found.map(({ moduleId }) => relative(root, moduleId).replaceAll('\\', '/'));
}

test('each file of tests belongs to one check of the soak tier, unless it runs a benchmark', async () => {
  const checks = checksOf('soak').filter(({ name, args }) => args.includes('--no-cache') && !/-(?!1$)\d+$/.test(name));
  const files = [];
  for (const { args } of checks) files.push(...(await filesOf(args)));
  const tests = globSync('{apps,packages,test,tools}/**/*.test.ts', {
    cwd: root,
    exclude: ['**/node_modules', '**/dist', 'tools/bench/**/*.soak.test.ts'],
  });
  expect(files.sort()).toEqual(tests.map((file) => file.replaceAll('\\', '/')).sort());
});

test.for([
  ['7 passed, 0 failed\n', 0, true, [7, 0]],
  ['1 passed, 9 failed\n7 passed, 2 failed\n', 1, true, [7, 2]],
  ['7 passed, 0 failed\n', 'SIGKILL', true, [7, 1]],
  ['7 passed, 1 failed\n', 0, true, [7, 1]],
  ['', 0, true, [1, 0]],
  ['', 1, true, [0, 1]],
  ['', 69, true, [0, 0]],
  ['', 69, false, [0, 1]],
] as const)('counts %j with the exit %s', ([output, exit, maySkip, expected]) => {
  const { passed, failed } = resultOf(output, exit, { seconds: 0, maySkip });
  expect([passed, failed]).toEqual(expected);
});

test('a failure has what V8 printed before it ended a process, however long ago that was', () => {
  const crash = ['--allow-natives-syntax', '-e', '%PrepareFunctionForOptimization(1)'];
  const { stderr } = spawnSync(process.execPath, crash, { encoding: 'utf8', cwd: tmpdir() });
  const output = `${stderr}${'other output\n'.repeat(100)}== failed tests\nWorker exited unexpectedly\n0 passed, 1 failed\n`;
  expect(resultOf(output, 1, { seconds: 0, maySkip: false }).failure).toMatch(/Check failed/);
});

test('a run ends at a failed certain check, and repeats only what has not passed on the same tree', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'flotilla-checks-'));
  const at = (path: string) => join(folder.path, path);
  for (const path of [
    'packages/runtime/startup',
    'tools/dev/src',
    'tools/dev/tsconfig.json',
    'nx.json',
    'package-lock.json',
    '.gitignore',
  ])
    cpSync(join(root, path), at(path), { recursive: true });
  symlinkSync(join(root, 'node_modules'), at('node_modules'), 'junction');
  writeFileSync(at('package.json'), '{ "name": "small" }');
  writeFileSync(at('tools/dev/src/build.mjs'), '');
  // Each check notes that it has run, and fails while a file says so. Git and nx ignore both files.
  writeFileSync(
    at('tools/dev/src/checks/list.mjs'),
    `export const checksOf = () => ['certain', 'alone', 'shared'].map((name) => ({ name, lane: name, args: ['-e',
      \`fs.appendFileSync('ran.log', '\${name} '); if (fs.existsSync('\${name}-fails.log')) throw new Error('on purpose');
       console.log('2 passed, 0 failed');\`] }));`,
  );
  const run = (...args: string[]) => {
    writeFileSync(at('ran.log'), '');
    const { status, stdout } = spawnSync(process.execPath, ['tools/dev/src/test.mjs', ...args], {
      cwd: folder.path,
      encoding: 'utf8',
    });
    return {
      status,
      stdout,
      last: stdout.trimEnd().split('\n').at(-1),
      ran: readFileSync(at('ran.log'), 'utf8').trim(),
    };
  };

  for (const name of ['certain', 'alone']) writeFileSync(at(`${name}-fails.log`), '');
  expect(run()).toMatchObject({ status: 1, ran: 'certain', last: '0 passed, 1 failed' });
  rmSync(at('certain-fails.log'));
  const second = run();
  expect(second).toMatchObject({ status: 1, ran: 'certain alone shared', last: '4 passed, 1 failed' });
  expect(second.stdout).toMatch(/FAILED alone\n.*on purpose.*repeat with: npm test -- --seed \d+ --only alone/s);
  rmSync(at('alone-fails.log'));
  expect(run()).toMatchObject({ status: 0, ran: 'alone', last: '6 passed, 0 failed' });
  expect(run('--certain')).toMatchObject({ status: 0, ran: 'certain', last: '2 passed, 0 failed' });
  writeFileSync(at('new.txt'), '');
  expect(run('--certain')).toMatchObject({ status: 0, ran: 'certain' });
  expect(run('--certain', '--all')).toMatchObject({ status: 0, ran: 'certain' });
  expect(run('--only', 'nothing')).toMatchObject({ status: 64, ran: '' });
});
