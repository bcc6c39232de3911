import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreePorts } from '@flotilla/test-harness';
import type { Child } from '../cluster/child.ts';
import type { TerminalsPlan, TerminalsResult } from '../cluster/message.ts';
import { startShippedNode } from '../cluster/shipped-node.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import type { Workshop } from '../cluster/workshop.ts';
import { installPeers } from '../install-peers.ts';
import { countsBetween, type NodeCounts, readNodeCounts } from './node-counts.ts';
import { type OrdersOptions, type OrdersSystemName, systemTitles } from './options.ts';
import { startPostgres } from './postgres-servers.ts';
import { sqlLibraries } from './sql-connections.ts';
import type { OrdersTarget } from './target.ts';

/** One round of one system. */
export interface Round extends TerminalsResult {
  readonly system: OrdersSystemName;
  readonly terminals: number;
  /** The CPU time of the terminals' process and of all servers. */
  readonly cpuSeconds: number;
  /** Only nodes have these. */
  readonly counts: NodeCounts | undefined;
}

/** A loaded database, with the process of its terminals. */
export interface OrdersSystem {
  readonly name: OrdersSystemName;
  measure(plan: TerminalsPlan): Promise<Round>;
  /** Names the consistency conditions that are broken. */
  check(): Promise<readonly string[]>;
  stop(): Promise<void>;
}

interface Site {
  readonly target: OrdersTarget;
  readonly servers: readonly Child[];
  /** Where nodes serve their metrics. */
  readonly metrics?: readonly string[];
}

/** The number of nodes, each of which has a replica of everything. */
export const nodeCount = 3;

const driverProgram = fileURLToPath(new URL('../../dist/orders/driver-main.js', import.meta.url));

/** Starts the systems that this machine can run, and loads them side by side. `postgres` is the directory of PostgreSQL's programs. */
export async function startSystems(
  options: OrdersOptions,
  postgres: string | undefined,
  parts: ClusterBenchParts,
): Promise<OrdersSystem[]> {
  const { note, workshop } = parts;
  const needsPeers = (name: OrdersSystemName): boolean => name !== 'open' && name !== 'nodes';
  const project = options.systems.some(needsPeers) ? (options.peers ?? installPeers(parts, sqlLibraries)) : 'none';
  const lackOf = (name: OrdersSystemName): string | undefined => {
    if (!needsPeers(name)) return undefined;
    if (project === 'none') return 'its library';
    return name !== 'sqlite' && postgres === undefined ? "PostgreSQL's programs" : undefined;
  };
  const siteOf = async (name: OrdersSystemName): Promise<Site> => {
    if (name === 'nodes') return startNodes(workshop, options.regionBytes);
    if (name === 'open') return { target: { type: name, directory: workshop.directoryOf(name) }, servers: [] };
    if (name === 'sqlite') {
      const path = join(workshop.directoryOf(name), 'orders');
      return { target: { type: name, project: resolve(project), path }, servers: [] };
    }
    const { login, servers } = await startPostgres(workshop, postgres as string, name, name === 'standbys' ? 2 : 0);
    return { target: { type: 'postgres', project: resolve(project), login }, servers };
  };
  const sites = new Map<OrdersSystemName, Site>();
  for (const name of options.systems) {
    const lack = lackOf(name);
    if (lack === undefined) sites.set(name, await siteOf(name));
    else note(`left out for want of ${lack}: ${systemTitles[name]}`);
  }
  note('loading');
  return Promise.all(Array.from(sites, ([name, site]) => load(name, site, options, workshop)));
}

async function startNodes(workshop: Workshop, regionBytes: number | undefined): Promise<Site> {
  const all = (await findFreePorts(2 * nodeCount)).map((port) => `127.0.0.1:${port}`);
  const [addresses, metrics] = [all.slice(0, nodeCount), all.slice(nodeCount)];
  const start = (listen: string, at: number) =>
    startShippedNode(workshop, {
      name: `node-${at + 1}`,
      listen,
      http: metrics[at],
      join: `${addresses}`,
      regionBytes,
    });
  return { target: { type: 'nodes', addresses }, servers: await Promise.all(addresses.map(start)), metrics };
}

async function load(
  name: OrdersSystemName,
  { metrics, servers, target }: Site,
  { job, size }: OrdersOptions,
  workshop: Workshop,
): Promise<OrdersSystem> {
  const args = [driverProgram, ...[target, job, size].map((one) => JSON.stringify(one))];
  const driver = workshop.start({
    name,
    command: process.execPath,
    args,
    logPath: workshop.logPath(name),
    channel: 'messages',
  });
  const processes = [driver, ...servers];
  const cpuSeconds = (): number => processes.reduce((sum, child) => sum + child.familyCpuSeconds, 0);
  await driver.reply('ready');
  return {
    name,
    async measure(plan) {
      const countsBefore = metrics && (await readNodeCounts(metrics));
      const cpuBefore = cpuSeconds();
      driver.send({ type: 'runTerminals', plan });
      const { result } = await driver.reply('terminalsEnded');
      const used = cpuSeconds() - cpuBefore;
      for (const child of processes) child.check();
      const counts = metrics && countsBefore && countsBetween(countsBefore, await readNodeCounts(metrics));
      return { ...result, system: name, terminals: plan.terminals, cpuSeconds: used, counts };
    },
    async check() {
      driver.send({ type: 'checkOrders' });
      return (await driver.reply('ordersChecked')).faults;
    },
    async stop() {
      driver.kill();
      // A PostgreSQL that is killed leaves its shared memory behind.
      if (target.type === 'postgres') for (const server of servers) await server.stop();
    },
  };
}
