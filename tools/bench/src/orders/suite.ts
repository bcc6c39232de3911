import { cpus } from 'node:os';
import { upTo } from '@flotilla/orders';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { ageingRate, type OrdersOptions, parseOrdersOptions, systemTitles } from './options.ts';
import { findPostgres, versionOfPostgres } from './postgres-servers.ts';
import { describeRound, reportRounds } from './report.ts';
import { type OrdersSystem, type Round, startSystems } from './systems.ts';

type Print = (line: string) => void;

const warmUpTerminals = 8;

/**
 * Measures an order-entry application, or receipts with one total, under `open` and on three nodes, beside SQLite and PostgreSQL, and prints the table of the README.
 *
 * @throws {UsageError} for arguments that it does not know, and an `Error` if a system has broken a consistency condition.
 */
export async function runOrdersSuite(print: Print, args: readonly string[]): Promise<void> {
  const options = parseOrdersOptions(args);
  const postgres = options.postgresDirectory ?? findPostgres();
  const rival = postgres === undefined ? 'no PostgreSQL' : `PostgreSQL ${versionOfPostgres(postgres)}`;
  await runInWorkshop(async (parts) => {
    const systems = await startSystems(options, postgres, parts);
    try {
      print(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.versions.node}, ${rival}\n`);
      if (options.ageSeconds > 0) await age(systems, options, parts.note);
      const rounds: Round[] = [];
      const groups = options.isSustained ? systems.map((system) => [system]) : [systems];
      for (const group of groups)
        rounds.push(...(await takeTurns(group, options, options.isSustained ? print : parts.note)));
      for (const line of reportRounds(rounds)) print(line);
      const faults = await Promise.all(
        systems.map(async ({ check, name }) => (await check()).map((fault) => `${systemTitles[name]}: ${fault}`)),
      );
      if (faults.flat().length > 0) throw new Error(`consistency conditions are broken:\n${faults.flat().join('\n')}`);
      print('The consistency conditions hold in every system.');
    } finally {
      await Promise.all(systems.map((system) => system.stop()));
    }
  });
}

/** Gives every warehouse a history, so that old versions are being collected when the rounds begin. */
async function age(systems: readonly OrdersSystem[], { ageSeconds, size }: OrdersOptions, note: Print): Promise<void> {
  for (let left = ageSeconds; left > 0; left -= 60) {
    note(`ageing for another ${left} s`);
    // The rounds have the seeds from 1 on.
    const plan = { terminals: size.warehouses, seconds: Math.min(left, 60), seed: 1_000_000 + left, rate: ageingRate };
    await Promise.all(systems.map((system) => system.measure(plan)));
  }
}

/** Warms the systems up, and then measures each of them once in every round. */
async function takeTurns(systems: readonly OrdersSystem[], options: OrdersOptions, tell: Print): Promise<Round[]> {
  const rounds: Round[] = [];
  let seed = 1;
  for (const system of systems)
    await system.measure({ terminals: warmUpTerminals, seconds: options.warmUpSeconds, seed });
  for (const terminals of options.terminals) {
    for (const number of upTo(options.rounds)) {
      seed += 1;
      for (const system of systems) {
        const round = await system.measure({ terminals, seconds: options.seconds, seed });
        tell(describeRound(round, number));
        rounds.push(round);
      }
    }
  }
  return rounds;
}
