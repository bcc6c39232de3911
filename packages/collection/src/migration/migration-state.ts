// The key `state` of the collection `migrations:NAME`, as JSON, and what follows from it for a program. Operators may correct it by hand.
import { TransactionError } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';

/** A step that has begun and is not done. */
export interface BegunStep {
  readonly step: number;
  /** Absent after the step has thrown. */
  readonly lease?: Lease | undefined;
}

/** The claim of one process to one run of a step. */
export interface Lease {
  /** A UUID. */
  readonly id: string;
  /** How long its process may be silent. */
  readonly ms: number;
}

/** How far the data have come. */
export interface MigrationState {
  /** In rising order. */
  readonly done: readonly number[];
  readonly begun?: BegunStep | undefined;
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
    `migrate: key 'state' of collection ${shown(collection)} should be like { "done": [1, 2] }, and is ${shown(value)}`,
  );
}

/**
 * The step that has to run next; `undefined` if all are done. `steps` are the program's, in rising order. They may lack early ones that are done.
 *
 * @throws {TransactionError} with code `outdated`, or `invalidArgument` if the order of the steps cannot be kept.
 */
export function nextStep({ begun, done }: MigrationState, steps: readonly number[]): number | undefined {
  const reached = begun?.step ?? done.at(-1) ?? 0;
  const last = steps.at(-1) ?? 0;
  const data =
    begun === undefined ? `the data have been through step ${reached}` : `step ${reached} has begun on the data`;
  if (reached > last) {
    const own = last === 0 ? 'has no steps' : `ends with step ${last}`;
    throw new TransactionError('outdated', `migrate: this program is older than the data: it ${own}, and ${data}`);
  }
  const next = steps.find((step) => !done.includes(step));
  if (next !== undefined && next < reached) {
    throw invalid(`migrate: step ${next} has never run, but ${data}; give a new step a higher number than all others`);
  }
  if (begun !== undefined && next !== begun.step) {
    throw invalid(`migrate: ${data} and is not done, but this program has no step ${reached}`);
  }
  return next;
}
