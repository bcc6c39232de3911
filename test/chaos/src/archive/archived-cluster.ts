import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Runtime } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { accountKeyOf } from '@flotilla/sim/archive';
import { ProcessCluster, ProcessUnderTest, type S3Server, waitUntil } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { programs } from '../programs.ts';

/** The value of `flotillapb.OrderType`. */
const split = 5;
const limitMs = 240_000;

/** What the nodes and commands get into their environment, such as the credentials of an S3 server. */
type Server = Pick<S3Server, 'variables'>;

/** The node that writes an archive. */
export interface WritingNode {
  readonly node: number;
  /** The Unix time up to which the archive has everything, as the node's lag tells. */
  readonly coveredMs: number;
}

/** Nodes with default settings that run the scheduler themselves, and can write an archive. */
export class ArchivedCluster implements AsyncDisposable {
  readonly processes: ProcessCluster;
  readonly addresses: string[];
  readonly #server: Server;
  readonly #runtime: Runtime;

  private constructor(processes: ProcessCluster, server: Server, runtime: Runtime) {
    this.processes = processes;
    this.addresses = processes.plans.map(({ listen }) => listen);
    this.#server = server;
    this.#runtime = runtime;
  }

  /** Resolves when every region has a replica on each node. */
  static async found(
    directory: string,
    { nodes, runtime, server }: { readonly nodes: number; readonly server: Server; readonly runtime: Runtime },
  ): Promise<ArchivedCluster> {
    await mkdir(directory);
    const processes = await ProcessCluster.create({
      programs,
      nodes,
      directory,
      scheduler: 'inside',
      placementOf: () => ({ environment: server.variables }),
    });
    const cluster = new ArchivedCluster(processes, server, runtime);
    const tolerates = async () => JSON.parse(await cluster.command('status', '--json')).tolerates >= (nodes - 1) / 2;
    try {
      await processes.startAll(limitMs);
      await waitUntil('the replicas', tolerates, limitMs);
    } catch (error) {
      await processes.close();
      throw error;
    }
    return cluster;
  }

  /** Runs `flotilla`, and resolves with its output. */
  async command(...args: string[]): Promise<string> {
    const line = [programs.flotilla, '--scheduler', this.addresses.join(), ...args];
    const { code, errors, output } = await new ProcessUnderTest('flotilla', line, {
      environment: { ...this.#server.variables, HOME: join(this.processes.directory, 'home') },
    }).ended;
    if (code !== 0) throw new Error(`flotilla ${args.join(' ')} has ended with ${code}: ${errors}`);
    return output.toString();
  }

  /** Orders a split, which a fault may thwart. */
  async splitAt(account: number): Promise<void> {
    const key = clusterKeyOf(Buffer.from(accountKeyOf(account)));
    const operator = await OperatorClient.connect({ endpoints: this.addresses, runtime: this.#runtime });
    try {
      const region = (await operator.getRegionAt(key))?.region;
      await operator.order(region?.id ?? 0, { type: split, keys: [key] });
    } finally {
      await operator.close();
    }
  }

  /** The node that writes the archive, if one answers. */
  async writer(): Promise<WritingNode | undefined> {
    const ask = async (http: string, node: number): Promise<WritingNode | undefined> => {
      const askedMs = Date.now();
      const metrics = await fetch(`http://${http}/metrics`, { signal: AbortSignal.timeout(2_000) });
      const lag = /^flotilla_archive_lag_seconds\S* (\S+)/m.exec(await metrics.text())?.[1];
      return lag === undefined ? undefined : { node, coveredMs: askedMs - 1_000 * Number(lag) };
    };
    const answers = this.processes.plans.map(({ http }, node) => ask(http, node).catch(() => undefined));
    return (await Promise.all(answers)).find((answer) => answer !== undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.processes.close();
  }
}
