import { readdirSync, readFileSync } from 'node:fs';
import { cp, mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePorts, ProcessCluster, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { installedPackage } from '../src/installed-package.ts';

// A library that a thread loads twice, once in a bundle and once from node_modules, has each class twice: `instanceof` fails between the
// copies, and their registries and loggers are apart. Threads share no objects, so each thread is looked at by itself.

/**
 * The libraries whose identity matters, each with a text that it has exactly once, in a bundle too. Two libraries may exist twice:
 * proto-loader has a protobufjs of its own, from which only bytes and plain objects leave, and the copies of OpenTelemetry's API share
 * their state through a global symbol.
 */
const signatures: Readonly<Record<string, RegExp>> = {
  '@grpc/grpc-js': /Certificate chain must be given with accompanying private key/,
  'classic-level': /\bclass ClassicLevel extends\b/,
  commander: /Command passed to \.addCommand\(\) must have a name/,
  fastify: /Fastify has already been closed and cannot be reopened/,
  pino: /Symbol\('pino\.setLevel'\)|Symbol\("pino\.setLevel"\)/,
  'prom-client': /has already been registered\./,
  rxjs: /errors occurred during unsubscription/,
  zod: /Encountered Promise during synchronous parse/,
  '@flotilla/client': errorNamed('RawClientConfigError'),
  '@flotilla/coordination': errorNamed('BackendError'),
  '@flotilla/engine': errorNamed('EngineError'),
  '@flotilla/runtime': errorNamed('InvariantError'),
  '@flotilla/scheduler-client': errorNamed('SchedulerError'),
  '@flotilla/security': errorNamed('CertificateError'),
  '@flotilla/rpc': errorNamed('ServerError'),
};

function errorNamed(name: string): RegExp {
  return new RegExp(`name ?= ?['"]${name}['"]`);
}

const { directory: project, programs } = installedPackage();
const probe = fileURLToPath(new URL('./loaded-scripts.cjs', import.meta.url));
let directory: string;
let cluster: ProcessCluster;

function probed(): Record<string, string> {
  return { NODE_OPTIONS: `--require ${JSON.stringify(probe)}`, LOADED_SCRIPTS: join(directory, 'scripts') };
}

beforeAll(async () => {
  directory = await mkdtemp(join(project, 'copies-'));
  await mkdir(join(directory, 'scripts'));
  cluster = await ProcessCluster.start({ programs, nodes: 1, placementOf: () => ({ environment: probed() }) });
});
afterAll(() => cluster?.close());

function start(...args: readonly string[]): ProcessUnderTest {
  const child = new ProcessUnderTest('program', args, { environment: probed() });
  onTestFinished(async () => void (await child.stop('SIGKILL')));
  return child;
}

/** The files that each thread has loaded so far. */
function threads(): { readonly pid: number; readonly files: readonly string[] }[] {
  return readdirSync(join(directory, 'scripts')).map((name) => {
    const lines = readFileSync(join(directory, 'scripts', name), 'utf8').split('\n');
    return { pid: Number.parseInt(name, 10), files: [...new Set(lines.slice(0, -1))].map((url) => fileURLToPath(url)) };
  });
}

function awaitThread({ pid }: ProcessUnderTest, ...loaded: readonly RegExp[]): Promise<unknown> {
  return waitUntil(`a thread that has loaded ${loaded.join(' and ')}`, () =>
    threads().some((each) => each.pid === pid && loaded.every((path) => each.files.some((file) => path.test(file)))),
  );
}

/** The libraries that a file holds, once for each copy. */
function librariesIn(file: string): string[] {
  // Bundles break long lines, also inside strings.
  const text = readFileSync(file, 'utf8').replaceAll(/\\?\n/g, '');
  return Object.entries(signatures).flatMap(([name, signature]) =>
    Array.from(text.matchAll(new RegExp(signature, 'g')), () => name),
  );
}

test('no thread of any program has two copies of a library whose identity matters', async () => {
  const flotilla = [programs.flotilla, '--scheduler', cluster.schedulerAddress];
  const node = cluster.planOf(0).listen;
  const registry = `127.0.0.1:${await findFreePorts(1)}`;
  await start(programs.discovery, '--listen', registry, '--protect', 'false').heard(/listen|ready/i);
  await start(...flotilla, 'elect', 'own', 'me').heard(/me/);
  // With --etcd, a thread renews the lease.
  await awaitThread(start(...flotilla, '--etcd', node, 'elect', 'etcd', 'me'), /lease-thread/);
  const program = join(directory, 'program.mjs');
  await writeFile(program, "import { open } from 'flotilla'; await (await open()).close();");
  const lines = ['put a 1', 'status', 'region hash --all', 'user list', `discovery --registry ${registry} nodes`];
  for (const args of [[program], ...lines.map((line) => [...flotilla, ...line.split(' ')])]) {
    expect(await start(...args).ended).toMatchObject({ code: 0 });
  }
  await awaitThread(cluster.processOf(0)!, /scheduler-thread/);
  // A node starts these threads only when it has work for them. Without a database they load their code, and fail.
  for (const worker of ['region-worker', 'split-check-worker']) {
    const entry = join(project, 'node_modules/flotilla/dist/raftstore/dist', worker, 'entry.bundle.js');
    const text = `new (require('node:worker_threads').Worker)(${JSON.stringify(entry)}, { execArgv: [] }).on('error', () => {})`;
    await awaitThread(start('--eval', text), new RegExp(worker));
  }

  const all = threads();
  const held = new Map([...new Set(all.flatMap(({ files }) => files))].map((file) => [file, librariesIn(file)]));
  const twice = all.flatMap(({ files }) =>
    Object.keys(signatures)
      .map((name) => ({
        name,
        in: files.flatMap((file) =>
          held
            .get(file)!
            .filter((one) => one === name)
            .map(() => file),
        ),
      }))
      .filter((copies) => copies.in.length > 1),
  );
  expect(twice).toEqual([]);
  // A signature that a new version of its library has lost would find nothing.
  expect([...new Set([...held.values()].flat())].sort()).toEqual(Object.keys(signatures).sort());
});

test('a program reaches etcd although npm has given the package a copy of grpc-js of its own', async () => {
  // So it is in a project that depends on another version of grpc-js itself.
  const modules = join(directory, 'apart', 'node_modules');
  const copy = (name: string, to: string) => cp(join(project, 'node_modules', name), to, { recursive: true });
  await copy('flotilla', join(modules, 'flotilla'));
  await copy('@grpc/grpc-js', join(modules, 'flotilla', 'node_modules', '@grpc', 'grpc-js'));
  const program = join(directory, 'apart', 'program.mjs');
  await writeFile(
    program,
    `import { create } from 'flotilla/coordination';
    const coordinator = await create({ endpoints: [process.argv[2]] });
    console.log((await coordinator.configCenter().set('colour', 'blue')).value);
    await coordinator.close();`,
  );
  const { code, errors, output } = await new ProcessUnderTest('program', [program, cluster.planOf(0).listen]).ended;
  expect({ code, errors, output: output.toString() }).toEqual({ code: 0, errors: '', output: 'blue\n' });
});
