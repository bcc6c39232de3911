import { mkdtemp, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ProcessCluster, ProcessUnderTest } from '@flotilla/test-harness';
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { installedPackage } from '../src/installed-package.ts';

// What the bundles of the installed package save, and what they must not change.

const { directory: project, programs } = installedPackage();
const probe = fileURLToPath(new URL('./loaded-scripts.cjs', import.meta.url));
const require = createRequire(join(project, 'package.json'));

/** Runs a program, whose argument is a path that is free. Returns its output and what its threads have loaded of installed packages. */
async function run(text: string, flags: string[] = []) {
  const directory = await mkdtemp(join(project, 'bundles-'));
  const lists = await mkdtemp(join(directory, 'scripts-'));
  const program = join(directory, 'program.mjs');
  await writeFile(program, text);
  const environment = { NODE_OPTIONS: `--require ${JSON.stringify(probe)}`, LOADED_SCRIPTS: lists };
  const ended = await new ProcessUnderTest('program', [...flags, program, join(directory, 'data')], { environment })
    .ended;
  expect(ended).toMatchObject({ code: 0, errors: '' });
  const texts = await Promise.all((await readdir(lists)).map((name) => readFile(join(lists, name), 'utf8')));
  const urls = [...new Set(texts.join('').split('\n'))].filter((url) => url.includes('/node_modules/'));
  const files = await Promise.all(urls.map((url) => stat(new URL(url))));
  return {
    output: ended.output.toString(),
    modules: urls.length,
    bytes: files.reduce((sum, { size }) => sum + size, 0),
    packages: [...new Set(urls.map((url) => /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1]))].sort(),
  };
}

test('open, a put and close load few modules, and only the libraries of storage', async () => {
  const { bytes, modules, packages } = await run(`
    import { open } from 'flotilla';
    const db = await open(process.argv[2]);
    await db.put('a', '1');
    await db.close();`);
  const ofLevel = [
    'abstract-level',
    'classic-level',
    'level-supports',
    'level-transcoder',
    'maybe-combine-errors',
    'module-error',
    'node-gyp-build',
  ];
  expect(packages).toEqual(['flotilla', 'rxjs', ...ofLevel].sort());
  expect(modules).toBeLessThanOrEqual(96);
  expect(bytes).toBeLessThanOrEqual(5_050_000);
});

test('a database in memory works where no addon can be loaded', async () => {
  const program = `
    import { open } from 'flotilla';
    const db = await open(':memory:');
    await db.put('a', 'x'.repeat(1_000));
    console.log(await db.locks.withLock('a', async () => (await db.get('a')).length));
    await db.close();`;
  expect((await run(program, ['--no-addons'])).output).toBe('1000\n');
});

test('connect, a get and close load neither gRPC nor the engine', async () => {
  const cluster = await ProcessCluster.start({ programs, nodes: 1 });
  onTestFinished(() => cluster.close());
  const program = `
    import { connect } from 'flotilla';
    const db = await connect('${cluster.schedulerAddress}');
    await db.get('a');
    await db.close();`;
  // The first run may wait for the cluster's first leader.
  await run(program);
  const { bytes, modules, packages } = await run(program);
  expect(packages).toEqual(['flotilla', 'rxjs']);
  expect(modules).toBeLessThanOrEqual(50);
  expect(bytes).toBeLessThanOrEqual(3_000_000);
});

test('the package loads its server and prints logs without fastify and pino-pretty being installed', async () => {
  expect(await readdir(join(project, 'node_modules'))).not.toContain('fastify');
  const { output, packages } = await run(`
    import { createPinoLogger } from 'flotilla/runtime';
    import 'flotilla/server';
    createPinoLogger({ level: 'info', pretty: true }).info('afloat');`);
  expect(output).toMatch(/INFO.*afloat/);
  expect(packages).not.toContain('pino-pretty');
});

test('exported classes have their own names, and entries share them', () => {
  const entries = Object.keys(require('flotilla/package.json').exports).filter((entry) => !/json$|thread$/.test(entry));
  const renamed = entries
    .flatMap((entry) => Object.values(require(entry.replace('.', 'flotilla'))))
    .flatMap((value) => (typeof value === 'function' && String(value).startsWith('class') ? [value.name] : []))
    .filter((name) => /^_|\d$/.test(name));
  expect(renamed).toEqual([]);
  expect(require('flotilla/client').ClosedError.prototype).toBeInstanceOf(require('flotilla').FlotillaError);
  expect(require('flotilla/transaction').ConditionError).toBe(require('flotilla').ConditionError);
});

test("tracing, metrics, schemas and Observables work with the program's own libraries", async () => {
  const { output } = await run(`
    import { INVALID_SPAN_CONTEXT, trace } from '@opentelemetry/api';
    import { create } from 'flotilla/coordination';
    import { Registry } from 'prom-client';
    import { from, lastValueFrom, Observable, toArray } from 'rxjs';
    import * as z from 'zod';

    let spans = 0;
    const startSpan = () => (spans++, trace.wrapSpanContext(INVALID_SPAN_CONTEXT));
    const startActiveSpan = (...args) => args.at(-1)(startSpan());
    trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan, startActiveSpan }) });
    const coordinator = await create({ enableMetrics: true, enableTracing: true });
    await coordinator.configCenter().set('size', '7');
    const size = await coordinator.configCenter().typed('size', z.number()).get();
    const registration = await coordinator.serviceRegistry().register({ name: 'orders', instanceId: 'a', address: '127.0.0.1:1' });
    const { events } = registration;
    const ends = [events, from(events)].map((source) => lastValueFrom(source.pipe(toArray())));
    await coordinator.close();
    await Promise.all(ends);
    console.log(JSON.stringify([spans > 0, coordinator.metrics instanceof Registry, size.value, events instanceof Observable]));`);
  expect(JSON.parse(output)).toEqual([true, true, 7, true]);
});

test.for([
  ['bundle', 'protobufjs'],
  ['libraries', 'fastify'],
  ['ctl/dist/bundle', 'commander'],
  ['console/dist/page', 'preact'],
] as const)('%s has the licence of %s', async ([folder, library]) => {
  const notices = await readFile(join(project, 'node_modules/flotilla/dist', folder, 'LICENSES.txt'), 'utf8');
  expect(notices.split(/^===== /m).find((notice) => notice.startsWith(`${library} `))).toContain('Copyright');
});

test('a library without a licence file has the terms that its README names', async () => {
  const notices = await readFile(join(project, 'node_modules/flotilla/dist/libraries/LICENSES.txt'), 'utf8');
  const notice = notices.split(/^===== /m).find((each) => each.startsWith('abstract-logging '));
  expect(notice).toMatch(/James Sumners.*MIT License/s);
});

test('require gives the exports of import, also where it cannot load ES modules, as in Jest', async () => {
  const program = `
    import assert from 'node:assert/strict';
    import { createRequire } from 'node:module';
    const require = createRequire(import.meta.url);
    for (const entry of Object.keys(require('flotilla/package.json').exports).filter((name) => !/json$|thread$/.test(name))) {
      const name = entry.replace('.', 'flotilla');
      const [required, imported] = [require(name), await import(name)];
      assert.deepEqual(Object.keys(required).sort(), Object.keys(imported).sort());
      for (const key of Object.keys(imported)) assert.ok(imported[key] !== undefined && imported[key] === required[key], key);
    }
    const db = await require('flotilla').open(process.argv[2]);
    console.log(await db.locks.withLock('a', () => db.collection('runs').increment('count')));
    await db.close();`;
  expect((await run(program, ['--no-require-module'])).output).toBe('1\n');
});

test('a bundler that does not ask for the condition "module" gets working code too', async () => {
  const contents = `
    import { open } from 'flotilla';
    const db = await open(process.argv[2]);
    console.log(await db.collection('runs').increment('count'));
    await db.close();`;
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: project },
    ...{ bundle: true, conditions: [], platform: 'node', format: 'esm', external: ['classic-level'], write: false },
    banner: {
      js: "import { createRequire as bundleRequire } from 'node:module'; const require = bundleRequire(import.meta.url);",
    },
  });
  const { output, packages } = await run(outputFiles[0]!.text);
  expect(output).toBe('1\n');
  expect(packages).not.toContain('flotilla');
});

test('an entry keeps its default export', async () => {
  const { output } = await run(`
    import Store, { FlotillaKeyv } from 'flotilla/keyv';
    console.log(Store === FlotillaKeyv);`);
  expect(output).toBe('true\n');
});
