// The key `state` of the collection `migrations:NAME`, as JSON, and what follows from it for a program. Operators may correct it by hand.
import { TransactionError } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import { shellWord } from '../shell-word.ts';

/** What the names of the collections with states begin with. */
export const collectionPrefix = 'migrations:';
/** The name of a migration that was given none. */
export const defaultName = 'default';

/** What decides whether a program fits the data. */
export interface Program {
  readonly name: string;
  /** In rising order. */
  readonly steps: readonly number[];
  readonly startsAfter: number | undefined;
}

/** A step that has begun and is not done. */
export interface BegunStep {
  readonly step: number;
  /** Absent after the step has thrown. */
  readonly lease?: Lease | undefined;
}

/** The right of one process to one run of a step. */
export interface Lease {
  /** A UUID. */
  readonly id: string;
  /** How long its process may be silent. */
  readonly ms: number;
}

/** For each step beside which earlier programs may go on: the step that such a program has to reach, or 0. */
export type Compatibility = { readonly [step: number]: number | undefined };

/** How far the data have come. */
export interface MigrationState {
  /** In rising order. */
  readonly done: readonly number[];
  readonly begun?: BegunStep | undefined;
  readonly compatible?: Compatibility | undefined;
}

/** Whether something can number a step. */
export function isStepNumber(step: unknown): step is number {
  return Number.isSafeInteger(step) && (step as number) > 0;
}

/** The state in a stored value. @throws {TransactionError} with code `invalidArgument` for what is none. */
export function stateOf(collection: string, value: unknown): MigrationState {
  if (value === undefined) return { done: [] };
  const { begun, done } = (value ?? {}) as Partial<MigrationState>;
  const steps: unknown[] = Array.isArray(done) ? [...done, ...(begun === undefined ? [] : [begun?.step])] : [0];
  const isRising = steps.every((step, at) => isStepNumber(step) && step > ((steps[at - 1] as number | undefined) ?? 0));
  const lease = begun?.lease;
  if (isRising && (lease === undefined || (typeof lease?.id === 'string' && lease.ms > 0)))
    return value as MigrationState;
  throw invalid(
    `migrate: key 'state' of collection ${shown(collection)} should be like { "done": [1, 2] }, and is not`,
  );
}

/** A state whose `compatible` has only steps that are done or begun, and is absent without any. */
export function stateWith(
  done: readonly number[],
  begun: BegunStep | undefined,
  marks: Compatibility | undefined,
): MigrationState {
  const steps = [...done, ...(begun ? [begun.step] : [])].filter((step) => marks?.[step] !== undefined);
  const compatible = Object.fromEntries(steps.map((step) => [step, marks?.[step]]));
  return { done, ...(begun && { begun }), ...(steps.length > 0 && { compatible }) };
}

/**
 * The step that has to run next; `undefined` if all are done. The program's steps may lack early ones that are done, and late ones that are compatible.
 *
 * @throws {TransactionError} with code `outdated`, or `invalidArgument` if the order of the steps cannot be kept.
 */
export function nextStep(state: MigrationState, program: Program): number | undefined {
  const { name, startsAfter = 0, steps } = program;
  const { begun, compatible, done } = state;
  const reached = begun?.step ?? done.at(-1) ?? 0;
  const last = steps.at(-1) ?? startsAfter;
  const isInTheWay = (step: number): boolean => last < (compatible?.[step] ?? step);
  const barrier = done.findLast(isInTheWay);
  if (barrier !== undefined || (begun !== undefined && isInTheWay(begun.step))) {
    const own = last === 0 ? 'has no steps' : `ends with step ${last}`;
    const data = barrier === undefined ? stateText(state) + wayBack(state, name) : stateText({ done: [barrier] });
    throw new TransactionError('outdated', `migrate: this program is older than the data: it ${own}, and ${data}`);
  }
  if (startsAfter > (done.at(-1) ?? 0)) {
    throw invalid(
      `migrate: this program starts after step ${startsAfter}, but ${stateText(state)}; first run a release that has the removed steps`,
    );
  }
  const next = steps.find((step) => !done.includes(step));
  if (next !== undefined && next < reached) {
    throw invalid(
      `migrate: step ${next} has never run, but ${stateText(state)}; give a new step a higher number than all others`,
    );
  }
  if (begun !== undefined && begun.step <= last && next !== begun.step) {
    throw invalid(`migrate: this program has no step ${reached}, but ${stateText(state)}${wayBack(state, name)}`);
  }
  // Numbers may have gaps, so only `startsAfter` can tell whether the first step needs removed ones.
  if (program.startsAfter === undefined && next !== undefined && next === steps[0] && next > (done.at(-1) ?? 0) + 1) {
    throw invalid(
      `migrate: the first step is ${next}, and ${stateText({ done })}, so this database may lack the work of removed steps; ` +
        'give the option startsAfter: the last removed step, or 0 if the first step needs none',
    );
  }
  return next;
}

/** Says how far the data have come. */
export function stateText({ begun, done }: MigrationState): string {
  if (begun?.lease !== undefined) return `step ${begun.step} has begun on the data`;
  if (begun !== undefined) return `step ${begun.step} has failed`;
  return `the data have been through ${done.length === 0 ? 'no step' : `step ${done.at(-1)}`}`;
}

function wayBack({ begun }: MigrationState, name: string): string {
  const flags = (name === defaultName ? '' : ` --name ${shellWord(name)}`) + (begun?.lease ? ' --force' : '');
  const condition = begun?.lease ? 'If its process has ended, then to' : 'To';
  return (
    `. ${condition} go on without the step, undo those of its writes that this program cannot read, ` +
    `and run \`flotilla migration take-back ${begun?.step}${flags}\`, with --data-dir for a directory`
  );
}
