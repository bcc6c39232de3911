// What the tests of an upgrade and of the way back share: load on a cluster of two releases, and the commands of both.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Coordinator } from '@flotilla/coordination';
import { flotillapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { type ProcessCluster, type ProcessEnd, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect } from 'vitest';
import type { Release } from '../../compat/src/index.ts';
import { MixedBank } from '../src/mixed-bank.ts';
import { programs } from '../src/programs.ts';

export const minute = 60_000;
export const nodeOptions = ['--region-heartbeat-interval-ms', '300', '--store-heartbeat-interval-ms', '300'];
const recordsPerLoad = 1_000;

/** Ends something that a test has started. */
export type Closer = () => Promise<unknown>;

/** Loads files, and changes configuration under a lock. */
export class Load {
  /** What was acknowledged, as `scan` shows it. */
  readonly lines: string[] = [];
  versions = 0;
  #loads = 0;
  readonly #cluster: ProcessCluster;
  readonly #coordinator: Coordinator;

  constructor(cluster: ProcessCluster, coordinator: Coordinator) {
    this.#cluster = cluster;
    this.#coordinator = coordinator;
  }

  /** Does both kinds of work again and again while `step` runs, and once more after its end. */
  async during(step: () => Promise<void>): Promise<void> {
    let isOver = false;
    const repeat = async (work: () => Promise<void>): Promise<void> => {
      while (!isOver) await work();
      await work();
    };
    const stepped = step().finally(() => {
      isOver = true;
    });
    await Promise.all([stepped, repeat(() => this.load()), repeat(() => this.configure())]);
  }

  async load(): Promise<void> {
    this.#loads += 1;
    const name = `${this.#loads}`.padStart(4, '0');
    const lines = Array.from({ length: recordsPerLoad }, (_, place) => `${place % 10}/${name}/${place}\t${place}`);
    const file = join(this.#cluster.directory, `${name}.tsv`);
    await writeFile(file, `${lines.join('\n')}\n`);
    const { code, errors } = await flotilla(this.#cluster, 'load', file, '--no-header', '--timeout-ms', '60000');
    expect({ code, errors }).toEqual({ code: 0, errors: expect.stringContaining('loaded 1,000 records') });
    this.lines.push(...lines);
  }

  async configure(): Promise<void> {
    const lock = await this.#coordinator.lock().acquire('limits', { timeoutMs: minute });
    await this.#coordinator.configCenter().set('app/limits', String(this.versions + 1));
    this.versions += 1;
    await lock.release();
  }
}

export function flotilla(cluster: ProcessCluster, ...args: readonly string[]): Promise<ProcessEnd> {
  return run(programs.flotilla, cluster, args);
}

export function run(
  program: string,
  { schedulerAddress }: ProcessCluster,
  args: readonly string[],
): Promise<ProcessEnd> {
  return new ProcessUnderTest(`flotilla ${args[0]}`, [program, '--scheduler', schedulerAddress, ...args]).ended;
}

/** The output of a command that has to succeed. */
export async function outputOf(ended: Promise<ProcessEnd>): Promise<string> {
  const { code, errors, output } = await ended;
  expect(code, errors).toBe(0);
  return output.toString().trim();
}

/** Programs of both releases on one set of data in several regions. */
export async function bankOf({ root }: Release, addresses: readonly string[], closers: Closer[]): Promise<MixedBank> {
  const bank = await MixedBank.open(root, addresses);
  closers.push(() => bank.close());
  const operator = await OperatorClient.connect({
    endpoints: addresses,
    runtime: createSystemRuntime({ logger: silentLogger }),
  });
  closers.push(() => operator.close());
  for (const key of MixedBank.boundaries) {
    const regionAtKey = async () => (await operator.getRegionAt(key))?.region;
    const { id } = await waitUntil('a region', regionAtKey);
    await operator.order(id, { type: flotillapb.OrderType.SplitRegion, keys: [key] });
    await waitUntil('the split', async () => key.equals((await regionAtKey())?.startKey ?? Buffer.of()));
  }
  return bank;
}

/** The format that each node's directory is marked with. */
export function formatsOf({ plans }: ProcessCluster): Promise<number[]> {
  return Promise.all(
    plans.map(async ({ dataDir }) => JSON.parse(await readFile(join(dataDir, 'FLOTILLA'), 'utf8')).format),
  );
}
