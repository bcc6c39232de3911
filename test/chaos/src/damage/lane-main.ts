// A process that plays one run after another, as its parent sends their seeds. The product runs inside it, so that no run waits for
// modules to load.
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { createMemoryLogger, createSeededRandom } from '@flotilla/runtime';
import { findFreePorts } from '@flotilla/test-harness';
import { playClusterRun } from './cluster-run.ts';
import { type Outcome, Run } from './run.ts';
import { planOf } from './run-plan.ts';
import { playSoleRun } from './sole-run.ts';
import { portCount } from './subject.ts';
import { Templates } from './templates.ts';

/** The answer to a seed. */
export type RunResult = { readonly outcome: Outcome } | { readonly outcome: 'failed'; readonly reason: string };

const [scratch = '', firstPort] = process.argv.slice(2);
const ports =
  firstPort === undefined
    ? await findFreePorts(portCount)
    : Array.from({ length: portCount }, (_, offset) => Number(firstPort) + offset);
const templates = new Templates(join(scratch, `templates-${process.pid}`), ports);

async function play(seed: number): Promise<RunResult> {
  const plan = planOf(seed);
  const root = join(scratch, `run-${seed}`);
  const place = { subject: plan.subject, root, ports };
  const run = new Run(plan, place, createSeededRandom(seed).fork('harm'), createMemoryLogger());
  try {
    await templates.copy(plan.subject, plan.generations, plan.moment === 'killed', root);
    const outcome = await (plan.subject === 'cluster' ? playClusterRun(run) : playSoleRun(run));
    await rm(root, { recursive: true });
    return { outcome };
  } catch (error) {
    const log = run.logger.lines.filter(({ level }) => level !== 'trace' && level !== 'debug');
    const text = [
      inspect(error, { depth: 8 }),
      ...log.map((line) => inspect(line, { depth: 4, breakLength: Infinity, compact: true })),
    ];
    await writeFile(`${root}.log`, `${text.join('\n')}\n`);
    return { outcome: 'failed', reason: `${run.harm?.description ?? 'before any damage'}: ${withCauses(error)}` };
  }
}

function withCauses(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${withCauses(error.cause)}`;
}

process.on('message', async (seed: number) => process.send?.(await play(seed)));
process.on('disconnect', () => process.exit(0));
process.send?.('ready');
