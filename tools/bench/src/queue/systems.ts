import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { findFreePorts } from '@flotilla/test-harness';
import { connect, type Database, open } from 'flotilla';
import type { Child } from '../cluster/child.ts';
import { startSoleNode } from '../cluster/sole-node.ts';
import type { Workshop } from '../cluster/workshop.ts';

interface Closable {
  close(): Promise<unknown>;
}

/** A queue whose jobs are durable when `add` resolves. */
export interface BenchQueue {
  readonly name: string;
  /** Absent where everything runs in this process. */
  readonly server?: Child | undefined;
  add(): Promise<unknown>;
  addMany(jobs: number): Promise<unknown>;
  /** Starts a worker, with the connection of its number if there is a server. */
  work(handler: () => Promise<void>, concurrency: number, number: number): Closable;
  counts(): Promise<unknown>;
  close(): Promise<unknown>;
}

interface BullMq {
  Queue: new (
    name: string,
    options: object,
  ) => Closable & {
    add(name: string, data: object): Promise<unknown>;
    addBulk(jobs: object[]): Promise<unknown>;
    getJobCounts(): Promise<unknown>;
    on(event: 'error', listener: () => void): void;
  };
  Worker: new (name: string, handler: () => Promise<void>, options: object) => Closable;
}

/** The most workers of a row. */
export const maxWorkers = 8;

const value = { to: 'ada@example.org', subject: 'Your order has left the harbour', text: 'x'.repeat(100) };

/** A queue in a database of this process. */
export async function openOwn(workshop: Workshop, directory: string): Promise<BenchQueue> {
  return queueOver('open', [await open(workshop.directoryOf(directory))]);
}

/** A queue on one node with default settings. Each worker has a client of its own, as it would in a process of its own. */
export async function connectOwn(workshop: Workshop): Promise<BenchQueue> {
  const { address, server } = await startSoleNode(workshop);
  const clients = await Promise.all(Array.from({ length: maxWorkers }, () => connect(address)));
  return { ...queueOver('connect', clients), server };
}

function queueOver(name: string, clients: readonly Database[]): BenchQueue {
  const queueOf = (number: number) => (clients[number % clients.length] as Database).queue('bench');
  const queue = queueOf(0);
  return {
    name,
    add: () => queue.add(value),
    addMany: (jobs) => queue.addMany(Array.from({ length: jobs }, () => ({ value }))),
    work: (handler, concurrency, number) => queueOf(number).work(handler, { concurrency }),
    counts: () => queue.counts(),
    close: () => Promise.all(clients.map((client) => client.close())),
  };
}

/** BullMQ from `project`, over a Redis that syncs each write; `undefined` if `redis-server` is not on the `PATH`. */
export async function startBullMq(workshop: Workshop, project: string): Promise<BenchQueue | undefined> {
  const command = 'redis-server';
  if (spawnSync(command, ['--version']).status !== 0) return undefined;
  const [port] = await findFreePorts(1);
  const settings = { bind: '127.0.0.1', port, dir: workshop.directoryOf('redis'), save: '' };
  const args = Object.entries({ ...settings, appendonly: 'yes', appendfsync: 'always' }).flatMap(([name, setting]) => [
    `--${name}`,
    String(setting),
  ]);
  const server = workshop.start({ name: 'Redis', command, args, logPath: workshop.logPath('redis'), channel: 'none' });
  const { Queue, Worker } = createRequire(join(project, 'package.json'))('bullmq') as BullMq;
  const connection = { host: '127.0.0.1', port };
  // Flotilla keeps no completed jobs either.
  const queue = new Queue('bench', { connection, defaultJobOptions: { removeOnComplete: true } });
  // The first connections may come before Redis listens. A call that fails still rejects.
  queue.on('error', () => {});
  await queue.getJobCounts();
  return {
    name: 'BullMQ',
    server,
    add: () => queue.add('mail', value),
    addMany: (jobs) => queue.addBulk(Array.from({ length: jobs }, () => ({ name: 'mail', data: value }))),
    work: (handler, concurrency) => new Worker('bench', handler, { connection, concurrency }),
    counts: () => queue.getJobCounts(),
    close: () => queue.close(),
  };
}
