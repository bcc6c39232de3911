// `npm run damage`.

import { mkdtempSync, readdirSync, realpathSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { commitSeed } from '../commit-seed.ts';
import { wholeNumber } from '../whole-number.ts';
import type { RunResult } from './lane-main.ts';
import { fileKinds, moments, plansOf, type RunPlan, subjectNames } from './run-plan.ts';
import { outcomeTable, playSeries } from './series.ts';

const usage = `usage: npm run damage -- [option ...]

Each run flips a bit or zeroes a block in one file of a data directory: under open(), on one node, or in a cluster of three. It has to
end as right data or as a refusal that names the damage, and a cluster has to become whole again by itself. The last line is
"N passed, M failed".

  --runs N              the number of runs (1000)
  --seed S              the seed of the first run; the others count up from it (the commit's seed, which is printed)
  --only WORD,...       only runs that are all of these:
                        ${subjectNames.join(', ')}; ${moments.join(', ')};
                        ${fileKinds.join(', ')}
  --parallel N          runs at once (two for each core, at most 16)
  --first-port P        nodes listen on ten ports for each of them, from P on (free ports)
  --help                this text

Exit codes: 0 every run passed · 1 a run failed · 64 invalid options · 130 interrupted
`;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function readOptions() {
  const text = { type: 'string' } as const;
  try {
    const texts = { runs: text, seed: text, only: text, parallel: text, 'first-port': text };
    const { values } = parseArgs({ options: { ...texts, help: { type: 'boolean' } } });
    const seed = wholeNumber('--seed', values.seed, 0) ?? commitSeed;
    return {
      ...values,
      seed,
      plans: plansOf(seed, wholeNumber('--runs', values.runs, 1) ?? 1_000, values.only?.split(',') ?? []),
      parallel: wholeNumber('--parallel', values.parallel, 1) ?? Math.min(16, 2 * availableParallelism()),
      firstPort: wholeNumber('--first-port', values['first-port'], 1),
    };
  } catch (error) {
    process.stderr.write(`damage: ${(error as Error).message} (--help lists the options)\n`);
    return process.exit(64);
  }
}

async function run({ firstPort, parallel, plans, seed }: ReturnType<typeof readOptions>): Promise<void> {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-damage-')));
  const results: (readonly [RunPlan, RunResult])[] = [];
  let failed = 0;
  const conclude = (code: number): never => {
    const doomed = failed === 0 ? [''] : readdirSync(scratch).filter((name) => name.startsWith('templates-'));
    for (const name of doomed) rmSync(join(scratch, name), { recursive: true, force: true, maxRetries: 5 });
    for (const line of outcomeTable(results)) say(line);
    if (failed > 0) say(`the directories and logs of the failed runs are kept in ${scratch}`);
    say(`${results.length - failed} passed, ${failed} failed`);
    return process.exit(code);
  };
  const interrupt = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupt.abort());
  say(`== damage in ${plans.length} runs, from seed ${seed}`);
  const onResult = (plan: RunPlan, result: RunResult): void => {
    results.push([plan, result]);
    if (result.outcome === 'failed') {
      failed += 1;
      say(`FAILED ${plan.subject} ${plan.kind} ${plan.moment}: ${result.reason}`);
      say(`  to repeat it: npm run damage -- --seed ${plan.seed} --runs 1`);
    }
    if (results.length % 50 === 0)
      say(`${results.length} of ${plans.length} runs, after ${Math.round(process.uptime())} s`);
  };
  await playSeries({ plans, parallel, scratch, firstPort, signal: interrupt.signal, onResult });
  if (interrupt.signal.aborted) conclude(130);
  conclude(failed === 0 ? 0 : 1);
}

const options = readOptions();
if (options.help === true) process.stdout.write(usage);
else await run(options);
