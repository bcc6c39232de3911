import { type ChildProcess, fork, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePorts } from '@flotilla/test-harness';
import { UsageError } from '../cluster/options.ts';
import { readProcessUsage } from '../cluster/process-usage.ts';
import { shippedCommand } from '../cluster/shipped-node.ts';
import type { ClusterSize } from './busy-cluster.ts';
import { StoreCrowd } from './store-crowd.ts';

/** The size of the cluster and the length of the measurement. */
export interface ConsoleSizes extends ClusterSize {
  /** How long each page is looked at. */
  readonly seconds: number;
  /** The length of each store's history. */
  readonly minutes: number;
}

const fullSizes: ConsoleSizes = { stores: 100, regions: 10_000, seconds: 60, minutes: 120 };

const pages = [
  { name: 'At a glance', topics: ['glance', 'traffic'] },
  { name: 'Regions', topics: ['regions', 'heat'] },
  { name: 'Why', topics: ['decisions', 'settings'] },
];

/** Measures what a large cluster's console costs the node that serves it. `args`: seconds for each page, and `--profile DIR`. */
export async function runConsoleSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const [first, ...others] = args[0]?.startsWith('--') === false ? args : [String(fullSizes.seconds), ...args];
  const seconds = Number(first);
  const [option, directory] = others;
  const isProfile = option === '--profile' && directory !== undefined && others.length === 2;
  if (!(seconds > 0) || (others.length > 0 && !isProfile)) {
    throw new UsageError('console takes the seconds for each page, --profile DIR and nothing else');
  }
  const nodeArgs = directory === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${directory}`];
  await measureConsole(print, { ...fullSizes, seconds }, nodeArgs);
}

/** The suite in any size. */
export async function measureConsole(
  print: (line: string) => void,
  sizes: ConsoleSizes,
  nodeArgs: readonly string[] = [],
): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-bench-'));
  const children: ChildProcess[] = [];
  const crowd = await StoreCrowd.open(sizes, directory, sizes.minutes);
  try {
    const scheduler = startScheduler(directory, sizes, crowd);
    children.push(scheduler);
    const schedulerAddress = await new Promise<string>((resolve, reject) => {
      scheduler.once('message', (address) => resolve(String(address)));
      scheduler.once('exit', () => reject(new Error('the scheduler has ended')));
    });
    const [port = 0] = await findFreePorts(1);
    const node = startNode(join(directory, 'node'), schedulerAddress, port, nodeArgs);
    children.push(node);
    const url = `http://127.0.0.1:${port}`;
    await ready(`${url}/readyz`);
    // The compilation and garbage collection that follow a start are not part of an idle node's cost.
    await pause(sizes.seconds / 2);
    const measured = { node, scheduler, url, seconds: sizes.seconds };
    print(`${sizes.regions.toLocaleString('en')} regions on ${sizes.stores} stores; CPU of one core`);
    print(`${'nobody looks'.padEnd(14)}${await costOf(measured, [])}`);
    for (const { name, topics } of pages) print(`${name.padEnd(14)}${await costOf(measured, topics)}`);
    print(`${'nobody looks'.padEnd(14)}${await costOf(measured, [])}`);
  } finally {
    await Promise.all(children.map(endOf));
    await crowd.close();
    await rm(directory, { recursive: true, force: true });
  }
}

interface Measured {
  readonly node: ChildProcess;
  readonly scheduler: ChildProcess;
  readonly url: string;
  readonly seconds: number;
}

/** Measures the CPU that the processes use while topics are watched, after the first answers. */
async function costOf({ node, scheduler, url, seconds }: Measured, topics: readonly string[]): Promise<string> {
  const leaving = new AbortController();
  const before = [cpuOf(node), cpuOf(scheduler)] as const;
  const received = new Map<string, number>();
  const watching = topics.length === 0 ? undefined : watch(`${url}/api/live`, topics, received, leaving.signal);
  while (topics.some((topic) => !received.has(topic))) await pause(0.02);
  // What else the first look brings with it.
  await pause(topics.length === 0 ? 0 : 5);
  const opened = [cpuOf(node), cpuOf(scheduler)] as const;
  const openedBytes = sumOf(received.values());
  await pause(seconds);
  const share = (index: 0 | 1): string => {
    const now = cpuOf(index === 0 ? node : scheduler);
    return `${((100 * (now - opened[index])) / seconds).toFixed(2)} %`;
  };
  const usage = `node ${share(0)}, scheduler ${share(1)}`;
  const kibPerSecond = (sumOf(received.values()) - openedBytes) / 1024 / seconds;
  leaving.abort();
  await watching;
  if (topics.length === 0) return usage;
  const first = `${Math.round(1_000 * (opened[0] - before[0]))} ms and ${Math.round(openedBytes / 1024)} KiB`;
  return `${usage}, ${kibPerSecond.toFixed(1)} KiB/s to the page; the first look takes ${first}`;
}

/** Reads events without looking at them, and counts their bytes by topic. */
async function watch(
  url: string,
  topics: readonly string[],
  received: Map<string, number>,
  signal: AbortSignal,
): Promise<void> {
  try {
    const response = await fetch(`${url}?${topics.map((topic) => `topic=${topic}`).join('&')}`, { signal });
    let topic = '';
    for await (const piece of response.body ?? []) {
      const bytes = Buffer.from(piece);
      // An event may come in many pieces, of which the first has its name.
      for (const [, name = ''] of bytes.toString('latin1').matchAll(/^event: (\S+)$/gm)) {
        if (name === 'failure') throw new Error(bytes.toString());
        topic = name;
        if (!received.has(name)) received.set(name, 0);
      }
      received.set(topic, (received.get(topic) ?? 0) + bytes.length);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function startScheduler(directory: string, { regions }: ClusterSize, { addresses }: StoreCrowd): ChildProcess {
  // Tests run this module from its source, and processes are built.
  const built = import.meta.url.replace(/\/src\/console\/suite\.ts$/, '/dist/console/suite.js');
  const entry = fileURLToPath(new URL('./scheduler-process.js', built));
  return fork(entry, [join(directory, 'scheduler'), String(regions), ...addresses], { execArgv: [] });
}

function startNode(dataDir: string, scheduler: string, port: number, nodeArgs: readonly string[]): ChildProcess {
  const bin = shippedCommand('flotilla-node');
  const options = ['--data-dir', dataDir, '--scheduler', scheduler, '--log-level', 'error'];
  const places = ['--listen', '127.0.0.1:0', '--http', `127.0.0.1:${port}`];
  return spawn(process.execPath, [...nodeArgs, bin, ...options, ...places], {
    stdio: ['ignore', 'inherit', 'inherit'],
  });
}

async function ready(url: string): Promise<void> {
  for (;;) {
    const isReady = await fetch(url).then(
      ({ ok }) => ok,
      () => false,
    );
    if (isReady) return;
    await pause(0.05);
  }
}

function cpuOf({ pid }: ChildProcess): number {
  const usage = readProcessUsage(pid ?? 0);
  if (usage === undefined) throw new Error('a process has ended');
  return usage.cpuSeconds;
}

function sumOf(numbers: Iterable<number>): number {
  let sum = 0;
  for (const number of numbers) sum += number;
  return sum;
}

function pause(seconds: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, 1_000 * seconds);
  });
}

function endOf(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve();
    else child.once('exit', () => resolve()).kill('SIGTERM');
  });
}
