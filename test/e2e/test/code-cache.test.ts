import { statSync } from 'node:fs';
import { appendFile, cp, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { installedPackage } from '../src/installed-package.ts';

const counting = `
  import { open } from 'flotilla';
  const db = await open(new URL('./data', import.meta.url));
  console.log(await db.collection('runs').increment('count'));
  await db.close();`;

/** A project with a copy of the package that has never run. Its dependencies are those of the project around it. */
async function freshProject() {
  const outer = installedPackage().directory;
  const directory = await mkdtemp(join(outer, 'code-cache-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const home = join(directory, 'node_modules/flotilla');
  const filter = (path: string) => !/\.(cache|tmp|d\.c?ts)$/.test(path);
  await cp(join(outer, 'node_modules/flotilla'), home, { recursive: true, dereference: true, filter });
  const bundles = join(home, 'dist/bundle');
  return {
    directory,
    bundles,
    caches: async () =>
      (await readdir(bundles)).filter((name) => name.endsWith('.cache')).map((name) => join(bundles, name)),
    async run(text: string, environment = {}, flags: string[] = []) {
      const program = join(directory, 'program.mjs');
      await writeFile(program, text);
      const ended = await new ProcessUnderTest('program', [...flags, program], { environment }).ended;
      expect(ended).toMatchObject({ code: 0, errors: '' });
      return ended.output.toString().trim();
    },
  };
}

test('the first two runs keep their compiled code, later runs use that, and damaged files are replaced', async () => {
  const { caches, run } = await freshProject();
  const writeTimes = async () => Promise.all((await caches()).map(async (file) => (await stat(file)).mtimeMs));
  const totalBytes = async () => (await caches()).reduce((sum, file) => sum + statSync(file).size, 0);
  expect(await run(counting, { NODE_DISABLE_COMPILE_CACHE: '1' })).toBe('1');
  expect(await caches()).toEqual([]);
  expect(await run(counting)).toBe('2');
  const bytesOfFirst = await totalBytes();
  expect(await run(counting.replace('await db.close', "await db.put('a', '1'); $&"))).toBe('3');
  expect(await totalBytes()).toBeGreaterThan(bytesOfFirst);
  const written = await writeTimes();
  expect(written.length).toBeGreaterThan(5);
  expect(await run(counting)).toBe('4');
  expect(await writeTimes()).toEqual(written);

  for (const [at, file] of (await caches()).entries()) {
    const bytes = await readFile(file);
    await writeFile(file, at % 2 === 0 ? bytes.fill('damage', bytes.length - 500) : bytes.subarray(0, at));
  }
  const damaged = await writeTimes();
  expect(await run(counting)).toBe('5');
  expect((await writeTimes()).filter((time, at) => time === damaged[at])).toEqual([]);
});

test('the installed modules of classic-level serve, with the patches that a project has made', async () => {
  const { directory, run } = await freshProject();
  const level = join(directory, 'node_modules/classic-level');
  await cp(join(directory, '../node_modules/classic-level'), level, { recursive: true, dereference: true });
  const telling = `
    const { _open } = ClassicLevel.prototype;
    ClassicLevel.prototype._open = function (options) { console.log('installed'); return _open.call(this, options); };`;
  await appendFile(join(level, 'index.js'), telling);
  expect(await run(counting)).toMatch(/^(installed\n)+1$/);
});

test('only the caches of the four newest sets of flags stay, and nothing of a killed program', async () => {
  const { bundles, run } = await freshProject();
  const ofMain = async () => (await readdir(bundles)).filter((name) => name.startsWith('main.js.v'));
  await writeFile(join(bundles, 'main.js.v18.0.0-1.cache.77.tmp'), '');
  const written: string[] = [];
  for (const stackKb of [900, 901, 902, 903, 904]) {
    await run("import 'flotilla';", {}, [`--stack-size=${stackKb}`]);
    written.push(...(await ofMain()).filter((name) => name.endsWith('.cache') && !written.includes(name)));
  }
  expect(written).toHaveLength(5);
  expect((await ofMain()).sort()).toEqual(written.slice(1).sort());
});

test('a program that goes on running writes the caches without an exit', async () => {
  const { bundles, run } = await freshProject();
  const waiting = `${counting}
    import { readdirSync } from 'node:fs';
    while (!readdirSync(${JSON.stringify(bundles)}).some((name) => name.endsWith('.cache')))
      await new Promise((resolve) => setTimeout(resolve, 50));`;
  expect(await run(waiting)).toBe('1');
});

test('no cache is written once V8 has dropped the code of the start', async () => {
  const { caches, run } = await freshProject();
  await run("import 'flotilla'; gc(); gc();", {}, ['--expose-gc', '--stress-flush-code']);
  expect(await caches()).toEqual([]);
});

test('a cache outlasts new times of its bundle, but no change that keeps the size and the time of writing', async () => {
  const { bundles, caches, run } = await freshProject();
  const main = join(bundles, 'main.js');
  const save = (text: string) => writeFile(main, text).then(() => utimes(main, 1_000, 1_000));
  const original = await readFile(main, 'utf8');
  const printing = (word: string) => original.replace('\nexport {', `\nconsole.log('${word}');$&`);
  const inodes = async () => Promise.all((await caches()).map(async (file) => (await stat(file)).ino));
  await save(printing('old'));
  expect(await run("import 'flotilla';")).toBe('old');
  await run("import 'flotilla';");
  const written = await inodes();
  await save(printing('old'));
  expect(await run("import 'flotilla';")).toBe('old');
  expect(await inodes()).toEqual(written);
  await save(printing('new'));
  expect(await run("import 'flotilla';")).toBe('new');
});

test("exports, functions and stack traces are those that Node's own loader gives", async () => {
  const { run } = await freshProject();
  const describing = `
    import { createRequire } from 'node:module';
    const entries = Object.keys(createRequire(import.meta.url)('flotilla/package.json').exports);
    for (const entry of entries.filter((name) => !/json$|thread$/.test(name))) {
      const exported = Object.entries(await import(entry.replace('.', 'flotilla')));
      console.log(entry, exported.map(([name, value]) => [name, typeof value, value.name, value.length]).join(' '));
    }
    const { open } = await import('flotilla');
    await open('data', { shared: 1 }).catch(({ stack }) => console.log(stack.split('\\n')[1]));`;
  const expected = await run(describing, { NODE_DISABLE_COMPILE_CACHE: '1' });
  expect(expected).toMatch(/open,function,open,0.*at openDatabase \(file:.*main\.js:\d+:\d+\)$/s);
  expect([await run(describing), await run(describing)]).toEqual([expected, expected]);
});

test('a bundler that does not ask for the condition "module" gets the code too', async () => {
  const { directory, run } = await freshProject();
  const { outputFiles } = buildSync({
    stdin: { contents: counting, resolveDir: directory },
    bundle: true,
    conditions: [],
    platform: 'node',
    format: 'esm',
    external: ['classic-level'],
    banner: {
      js: "import { createRequire as bundleRequire } from 'node:module'; const require = bundleRequire(import.meta.url);",
    },
    write: false,
  });
  await rm(join(directory, 'node_modules'), { recursive: true });
  expect(await run(outputFiles[0]!.text)).toBe('1');
});
