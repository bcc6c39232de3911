import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createSeededRandom, type Runtime } from '@flotilla/runtime';
import { type LifeAction, LifeModel, lifeActions } from '@flotilla/sim/life';
import { findFreePorts } from '@flotilla/test-harness';
import { commitSeed } from '../commit-seed.ts';
import { wholeNumber } from '../whole-number.ts';
import { ProcessDriver, portCount } from './process-driver.ts';

/** The options of `chaos life`. */
export interface LifeOptions {
  readonly minutes: number;
  readonly seed: number;
  /** Actions to do in this order, instead of drawn ones. */
  readonly actions: readonly LifeAction[] | undefined;
}

/** The text of `--help`. */
export const lifeUsage = `usage: npm run chaos -- life [option ...]

Founds a cluster of processes, and does to it with the real commands what operators do, under a client that stays connected. After each
action the cluster has to serve all that was acknowledged, but for what "flotilla recover" has reported. Then as many nodes are
killed as "flotilla status" says that the cluster tolerates, and it has to serve within ten seconds. Every run grows to five nodes with five
replicas at its start, and shrinks to three at half time. The last line is "N passed, M failed".

  --minutes M        how long actions begin (20)
  --seed S           draws the actions (the commit's seed, which is printed)
  --actions LIST     these actions in this order, by commas: ${lifeActions.join(', ')}
  --help             this
`;

/** Reads a command line: the options, or what is wrong with it. */
export function parseLifeOptions(args: readonly string[]): LifeOptions | 'help' | { readonly complaint: string } {
  try {
    const text = { type: 'string' } as const;
    const options = { minutes: text, seed: text, actions: text, help: { type: 'boolean' } } as const;
    const { values } = parseArgs({ args: [...args], options });
    if (values.help) return 'help';
    return {
      minutes: wholeNumber('--minutes', values.minutes, 1) ?? 20,
      seed: wholeNumber('--seed', values.seed, 0) ?? commitSeed,
      actions: values.actions?.split(',').map(actionNamed),
    };
  } catch (error) {
    return { complaint: (error as Error).message };
  }
}

function actionNamed(name: string): LifeAction {
  const action = lifeActions.find((each) => each === name);
  if (action === undefined) throw new Error(`--actions names "${name}": expected some of ${lifeActions.join(', ')}`);
  return action;
}

/** The actions of a run, by the share of its time that has passed. `undefined` lets the model draw one. */
function* drawnActions(timeSpent: () => number): Generator<LifeAction | undefined> {
  yield 'grow to five';
  while (timeSpent() < 0.5) yield undefined;
  yield 'shrink to three';
  while (timeSpent() < 1) yield undefined;
}

/** Resolves with whether the cluster has kept its promises. */
export async function runLife(options: LifeOptions, runtime: Runtime, say: (line: string) => void): Promise<boolean> {
  const { actions, minutes, seed } = options;
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-life-'));
  const driver = new ProcessDriver(directory, await findFreePorts(portCount), runtime);
  const startMs = driver.nowMs();
  const tell = (line: string): void => say(`${((driver.nowMs() - startMs) / 1_000).toFixed(0).padStart(5)} s  ${line}`);
  let passed = 0;
  let failure: Error | undefined;
  say(`seed ${seed}: the same actions again with --seed ${seed}`);
  try {
    const model = await LifeModel.found(driver, createSeededRandom(seed), tell);
    for (const action of actions ?? drawnActions(() => (driver.nowMs() - startMs) / (minutes * 60_000))) {
      await model.act(action);
      passed += 1;
    }
    await model.settle();
    tell(`${model.operations} writes were acknowledged`);
  } catch (error) {
    failure = error as Error;
  }
  await driver.close();
  if (failure === undefined) await rm(directory, { recursive: true });
  else say(`FAILED: ${failure.message}\nlogs and data are kept in ${directory}`);
  say(`${passed} passed, ${failure === undefined ? 0 : 1} failed`);
  return failure === undefined;
}
