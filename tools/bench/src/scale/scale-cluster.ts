import type { Timers } from '@flotilla/runtime';
import { findFreePorts } from '@flotilla/test-harness';
import { connect, type Database } from 'flotilla';
import type { Child } from '../cluster/child.ts';
import { shippedCommand } from '../cluster/shipped-node.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';

/** Nodes with default settings, and a client of theirs. */
export interface ScaleCluster {
  readonly nodes: readonly Child[];
  readonly founders: readonly string[];
  readonly db: Database;
}

/** What some seconds of calls have cost. */
export interface Cost {
  readonly seconds: number;
  readonly calls: number;
  /** CPU time in seconds. */
  readonly nodeSeconds: readonly number[];
  readonly clientSeconds: number;
}

/** Calls at a fixed rate, and whoever hears of their failures. */
export interface Offer {
  readonly rate: number;
  readonly call: () => Promise<unknown>;
  readonly onError: (error: unknown) => void;
}

const connectAttempts = 60;
const sendEveryMs = 10;
/** Calls beyond so many open ones are left out, so that a machine that is too slow shows a lower rate. */
const mostOpenCalls = 2000;

/** Starts the nodes by the command that a user runs, and waits until every region has three replicas. */
export async function startScaleCluster(count: number, { timers, workshop }: ClusterBenchParts): Promise<ScaleCluster> {
  const script = shippedCommand('flotilla-node');
  const addresses = (await findFreePorts(count)).map((port) => `127.0.0.1:${port}`);
  const founders = addresses.slice(0, 3);
  const nodes = addresses.map((address, index) => {
    const name = `node-${index + 1}`;
    const places = ['--listen', address, '--http', '127.0.0.1:0', '--scheduler-listen', '127.0.0.1:0'];
    const args = [script, '--data-dir', workshop.directoryOf(name), ...places, '--join', founders.join()];
    return workshop.start({ name, command: process.execPath, args, logPath: workshop.logPath(name), channel: 'none' });
  });
  for (let attempt = 1; ; attempt += 1) {
    for (const node of nodes) node.check();
    const db = await connect(founders, { timeoutMs: 60_000 }).catch((error: unknown) => {
      if (attempt === connectAttempts) throw error;
      return timers.sleep(1000);
    });
    if (!db) continue;
    await db.ready({ replicas: 3, timeoutMs: 120_000 });
    return { nodes, founders, db };
  }
}

/** Makes calls for some seconds, waits for their answers, and tells what the nodes and this process have used meanwhile. */
export async function offerCalls(
  nodes: readonly Child[],
  offer: Offer,
  seconds: number,
  timers: Timers,
): Promise<Cost> {
  const cpuOfNodes = () =>
    nodes.map((node) => {
      node.check();
      return node.usage?.cpuSeconds ?? 0;
    });
  const nodesBefore = cpuOfNodes();
  const clientBefore = process.cpuUsage();
  const beganMs = performance.now();
  const passedSeconds = (): number => (performance.now() - beganMs) / 1000;
  let due = 0;
  let open = 0;
  let calls = 0;
  const send = async (): Promise<void> => {
    open += 1;
    calls += 1;
    await offer.call().catch(offer.onError);
    open -= 1;
  };
  while (passedSeconds() < seconds) {
    for (const until = passedSeconds() * offer.rate; due < until; due += 1) if (open < mostOpenCalls) void send();
    await timers.sleep(sendEveryMs);
  }
  while (open > 0) await timers.sleep(sendEveryMs);
  const { system, user } = process.cpuUsage(clientBefore);
  const nodeSeconds = cpuOfNodes().map((after, index) => after - (nodesBefore[index] ?? 0));
  return { seconds: passedSeconds(), calls, nodeSeconds, clientSeconds: (system + user) / 1e6 };
}
