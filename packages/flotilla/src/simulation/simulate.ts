import { inspect } from 'node:util';
import { checkDefinitions } from '@flotilla/coordination/program-machine';
import { type Milliseconds, optionCheck } from '@flotilla/runtime';
import type { MachinesOption } from '../machines-option.ts';
import { type FaultName, faultNames } from './faults.ts';
import { type RunPlan, SeedRun } from './seed-run.ts';
import type { Simulation } from './simulation.ts';
import { type Failure, SimulationError } from './simulation-error.ts';
import type { TimelineEvent } from './timeline.ts';
import { virtualGlobals } from './virtual-globals.ts';

/** Which clusters `simulate` runs a program on. */
export interface SimulateOptions extends MachinesOption {
  /** Runs the seeds from 1 to this number. Defaults to 10. */
  readonly seeds?: number | undefined;
  /** Runs only this seed, whatever `seeds` says. */
  readonly seed?: number | undefined;
  /** The number of nodes, each of which has a replica of all data. Defaults to 3. */
  readonly nodes?: number | undefined;
  /** The kinds of faults. Defaults to `['crash', 'partition', 'pause']`. */
  readonly faults?: readonly FaultName[] | undefined;
  /** Runs each seed twice, and fails if the runs differ. */
  readonly twice?: boolean | undefined;
  /** The virtual time after which a seed fails whose program has not returned. Defaults to ten minutes. */
  readonly maxVirtualMs?: Milliseconds | undefined;
  /** Called after each seed that has passed. */
  readonly onSeed?:
    | ((passed: { readonly seed: number; readonly timeline: readonly TimelineEvent[] }) => void)
    | undefined;
  /** Ends the simulation, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const checkOptions = optionCheck<SimulateOptions>(
  'simulate',
  {
    seeds: true,
    seed: true,
    nodes: true,
    faults: true,
    machines: true,
    twice: true,
    maxVirtualMs: true,
    onSeed: true,
    signal: true,
  },
  { forFunction: 'Write simulate({}, program)' },
);

/**
 * Runs a program once for each seed, on a new cluster in virtual time, while faults happen. The program's timers, `Date`, `Temporal.Now` and
 * `Math.random` follow the seed, so that a seed repeats its run exactly.
 *
 * @throws {SimulationError} for the first seed that fails.
 * @throws {TypeError} for a wrong option.
 */
export async function simulate(options: SimulateOptions, program: (sim: Simulation) => unknown): Promise<void> {
  const { first, last, onSeed, twice, ...plan } = planOf(checkOptions(options) ?? {});
  if (typeof program !== 'function') refuse('the program', 'a function', program);
  for (let seed = first; seed <= last; seed += 1) {
    const run = await play(seed, plan, program);
    const failure = twice ? compare(run, await play(seed, plan, program)) : run.failure;
    if (failure !== undefined) throw new SimulationError(seed, failure, run.timeline.events);
    onSeed?.({ seed, timeline: run.timeline.events });
  }
}

type Played = Pick<SeedRun, 'timeline'> & { readonly failure: Failure | undefined };

async function play(seed: number, plan: RunPlan, program: (sim: Simulation) => unknown): Promise<Played> {
  plan.signal?.throwIfAborted();
  using _globals = virtualGlobals();
  const run = new SeedRun(seed, plan);
  const failure = await run.play(program);
  plan.signal?.throwIfAborted();
  return { timeline: run.timeline, failure };
}

function compare(first: Played, second: Played): Failure | undefined {
  const difference = first.timeline.differenceTo(second.timeline);
  if (difference === undefined) return first.failure;
  const advice = 'Look for state that outlives a run, for real I/O, and for random values of node:crypto.';
  const earlier = first.failure ?? second.failure;
  const text = `the program is not deterministic: ${difference}\n${advice}`;
  return { reason: 'notDeterministic', cause: new Error(text, earlier && { cause: earlier.cause }) };
}

function planOf(options: SimulateOptions) {
  const {
    faults = ['crash', 'partition', 'pause'],
    nodes = 3,
    onSeed,
    seed,
    seeds = 10,
    signal,
    twice = false,
  } = options;
  const { machines = [], maxVirtualMs = 600_000 } = options;
  checkDefinitions(machines);
  if (!Number.isSafeInteger(seeds) || seeds < 1) refuse('seeds', 'a whole number of at least 1', seeds);
  if (seed !== undefined && !Number.isSafeInteger(seed)) refuse('seed', 'a whole number', seed);
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > 9) refuse('nodes', 'a whole number from 1 to 9', nodes);
  if (!Array.isArray(faults) || !faults.every((name) => faultNames.includes(name)))
    refuse('faults', `a list out of ${faultNames.join(', ')}`, faults);
  if (typeof twice !== 'boolean') refuse('twice', 'true or false', twice);
  if (!Number.isFinite(maxVirtualMs) || maxVirtualMs <= 0)
    refuse('maxVirtualMs', 'a finite number above 0', maxVirtualMs);
  if (onSeed !== undefined && typeof onSeed !== 'function') refuse('onSeed', 'a function', onSeed);
  // The order of the list must not change what a seed does.
  const names = faultNames.filter((name) => faults.includes(name));
  return { first: seed ?? 1, last: seed ?? seeds, faults: names, machines, maxVirtualMs, nodes, onSeed, signal, twice };
}

function refuse(name: string, expected: string, given: unknown): never {
  throw new TypeError(
    `simulate: ${name} must be ${expected}; got ${inspect(given, { depth: 0, maxStringLength: 64 })}`,
  );
}
