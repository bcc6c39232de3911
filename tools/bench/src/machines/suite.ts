import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { findFreePorts } from '@flotilla/test-harness';
import type { Child, ChildPlan } from '../cluster/child.ts';
import { buildGoProgram } from '../cluster/etcd-generator.ts';
import type { LoadResult } from '../cluster/message.ts';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import type { Workshop } from '../cluster/workshop.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';

/** The options of the machines suite, for `--help`. */
export const machinesUsage = `options of the machines suite:
  --rounds N     rounds of each row (default: 3)
  --seconds N    length of a round, and of the warm-up (default: 5)`;

const callerCounts = [1, 100, 1_000];

/**
 * Measures the commands of a machine on three processes beside hashicorp/raft. The callers run in the leader's process.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runMachinesSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const { rounds, seconds } = optionsOf(args);
  await runInWorkshop(async ({ note, workshop }) => {
    const systems = new Map<string, readonly Child[]>();
    const peer = await buildGoProgram(workshop, 'raft-node');
    if (peer === undefined) note('hashicorp/raft is left out, because Go could not build raft-node/main.go');
    else systems.set('hashicorp/raft', await start(workshop, 'peer', { command: peer, args: [], channel: 'lines' }));
    const entry = fileURLToPath(new URL('../../dist/machines/node-main.js', import.meta.url));
    systems.set(
      'Flotilla',
      await start(workshop, 'own', { command: process.execPath, args: [entry], channel: 'messages' }),
    );
    for (const children of systems.values()) await measure(children, 100, seconds);
    for (const callers of callerCounts) {
      const results = new Map<string, LoadResult[]>();
      for (let round = 0; round < rounds; round += 1) {
        for (const [name, children] of systems)
          results.getOrInsert(name, []).push(await measure(children, callers, seconds));
      }
      print(`${callers} ${callers === 1 ? 'caller' : 'callers'}: ${rowOf(results)}`);
    }
  });
}

async function start(
  workshop: Workshop,
  system: string,
  plan: Pick<ChildPlan, 'args' | 'channel' | 'command'>,
): Promise<Child[]> {
  const addresses = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const children = addresses.map((_, place) => {
    const name = `${system}-${place}`;
    const args = [...plan.args, workshop.directoryOf(name), String(place), ...addresses];
    return workshop.start({ ...plan, name, args, logPath: workshop.logPath(name) });
  });
  await Promise.all(children.map((child) => child.reply('ready')));
  return children;
}

/** The processes that do not lead answer at once, without a command. */
async function measure(children: readonly Child[], callers: number, seconds: number): Promise<LoadResult> {
  for (const child of children) {
    child.send({ type: 'runCallers', callers, seconds });
    const { result } = await child.reply('loaded');
    if (result.errors > 0) throw new Error(`${child.name}: ${result.errors} commands have failed`);
    if (result.operations > 0) return result;
  }
  throw new Error(`none of ${children.map(({ name }) => name).join(', ')} leads`);
}

function rowOf(results: ReadonlyMap<string, readonly LoadResult[]>): string {
  const rateOf = (rounds: readonly LoadResult[]): number => median(rounds.map((one) => one.operations / one.seconds));
  const cells = [...results].map(([name, rounds]) => {
    const [p50, p99] = (['p50Ms', 'p99Ms'] as const).map((field) => median(rounds.map((one) => one[field])).toFixed(2));
    return `${name} ${Math.round(rateOf(rounds))}/s (p50 ${p50} ms, p99 ${p99} ms)`;
  });
  const [peer, own] = [...results.values()];
  if (peer !== undefined && own !== undefined) cells.push(`${(rateOf(own) / rateOf(peer)).toFixed(2)} ×`);
  return cells.join(', ');
}

function optionsOf(args: readonly string[]): { readonly rounds: number; readonly seconds: number } {
  try {
    const text = { type: 'string' } as const;
    const { rounds = 3, seconds = 5 } = parseArgs({ args: [...args], options: { rounds: text, seconds: text } }).values;
    return wholeNumbers({ rounds, seconds });
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
