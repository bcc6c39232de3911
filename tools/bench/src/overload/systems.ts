import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Child } from '../cluster/child.ts';
import { startEtcd } from '../cluster/etcd-cluster.ts';
import { startFlotilla } from '../cluster/flotilla-cluster.ts';
import { median } from '../cluster/statistics.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { installPeers } from '../install-peers.ts';
import { findPostgres, startPostgres } from '../orders/postgres-servers.ts';
import type { OverloadOptions, OverloadSystemName } from './options.ts';
import type { OverloadTarget } from './target.ts';

/** The rate of calls that a system has done, and the calls for each CPU second of its servers and its programs. */
export interface Work {
  readonly rate: number;
  readonly perCpu: number;
}

/** What a flood has given. `rate`, `perCpu` and `medianMs` are of its second half. */
export interface Flood extends Work {
  readonly offeredRate: number;
  readonly medianMs: number;
  readonly refused: number;
  readonly unknown: number;
  /** When the last call was due that failed or took over a second, after the flood's end. */
  readonly recoverySeconds: number;
}

const driverProgram = fileURLToPath(new URL('../../dist/overload/driver-main.js', import.meta.url));
/** The callers of all programs together, with which the capacity is measured. */
const callers = 256;
const calmShare = 1 / 3;

/** Three servers that sync each write on a majority, and the programs that call them. */
export class OverloadSystem {
  readonly name: OverloadSystemName;
  readonly #servers: readonly Child[];
  readonly #drivers: readonly Child[];

  private constructor(name: OverloadSystemName, servers: readonly Child[], drivers: readonly Child[]) {
    this.name = name;
    this.#servers = servers;
    this.#drivers = drivers;
  }

  /** `undefined` if the system is not installed. */
  static async start(name: OverloadSystemName, options: OverloadOptions, parts: ClusterBenchParts) {
    const started = await startServers(name, options, parts);
    if (started === undefined) return undefined;
    const drivers: Child[] = [];
    for (let number = 1; number <= options.processes; number += 1) {
      const args = [driverProgram, JSON.stringify(started.target), String(options.valueBytes)];
      const [title, command] = [`${name}-driver-${number}`, process.execPath];
      const logPath = parts.workshop.logPath(title);
      const driver = parts.workshop.start({ name: title, command, args, logPath, channel: 'messages' });
      await driver.reply('ready');
      drivers.push(driver);
    }
    return new OverloadSystem(name, started.servers, drivers);
  }

  /** What a fixed number of callers get done. */
  async measureCapacity(seconds: number): Promise<Work> {
    const [cpuBefore, startMs] = [this.#cpuSeconds, performance.now()];
    const request = { type: 'runCallers', callers: Math.ceil(callers / this.#drivers.length), seconds } as const;
    for (const driver of this.#drivers) driver.send(request);
    const replies = await Promise.all(this.#drivers.map((driver) => driver.reply('callersEnded')));
    const done = sum(replies.map((reply) => reply.done));
    return { rate: (1_000 * done) / (performance.now() - startMs), perCpu: done / (this.#cpuSeconds - cpuBefore) };
  }

  /** Offers `factor` times the `capacity`, and then a third of it for half as long. */
  async flood(capacity: number, factor: number, seconds: number): Promise<Flood> {
    const share = capacity / this.#drivers.length;
    const plan = { rate: factor * share, seconds, calmRate: calmShare * share, calmSeconds: seconds / 2 };
    for (const driver of this.#drivers) driver.send({ type: 'flood', plan });
    const cpuAfter = (ms: number) => sleep(ms).then(() => this.#cpuSeconds);
    const [cpuBefore, cpuAtEnd] = await Promise.all([cpuAfter(500 * seconds), cpuAfter(1_000 * seconds)]);
    const replies = await Promise.all(this.#drivers.map((driver) => driver.reply('floodEnded')));
    const results = replies.map(({ result }) => result);
    const total = (field: 'offered' | 'done' | 'refused' | 'unknown') => sum(results.map((result) => result[field]));
    return {
      offeredRate: total('offered') / seconds,
      rate: total('done') / (seconds / 2),
      perCpu: total('done') / (cpuAtEnd - cpuBefore),
      medianMs: median(results.flatMap(({ doneMs }) => doneMs)),
      refused: total('refused'),
      unknown: total('unknown'),
      recoverySeconds: Math.max(...results.map(({ recoveryMs }) => recoveryMs)) / 1_000,
    };
  }

  get #cpuSeconds(): number {
    return sum([...this.#servers, ...this.#drivers].map(({ familyCpuSeconds }) => familyCpuSeconds));
  }
}

async function startServers(
  name: OverloadSystemName,
  { peers }: OverloadOptions,
  parts: ClusterBenchParts,
): Promise<{ readonly servers: readonly Child[]; readonly target: OverloadTarget } | undefined> {
  const { etcdCommand, timers, workshop } = parts;
  if (name === 'etcd') {
    const etcd = etcdCommand === undefined ? undefined : await startEtcd(etcdCommand, workshop, timers);
    return etcd && { servers: etcd.processes, target: { type: 'etcd', address: await etcd.leaderAddress() } };
  }
  if (name === 'postgres') {
    const programs = findPostgres();
    const project = programs === undefined ? 'none' : (peers ?? installPeers(parts, { pg: '8.23.1' }));
    if (programs === undefined || project === 'none') return undefined;
    const { login, servers } = await startPostgres(workshop, programs, name, 2);
    return { servers, target: { type: 'postgres', login, project } };
  }
  const { addresses, processes, schedulerAddress } = await startFlotilla(workshop, timers, {
    profileDirectory: undefined,
  });
  const target =
    name === 'flotilla' ? ({ type: name, addresses } as const) : ({ type: 'etcd', address: schedulerAddress } as const);
  return { servers: processes, target };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
