import { isDeepStrictEqual } from 'node:util';
import type { HistoryRecorder } from '../history/history-recorder.ts';
import type { Json, Operation } from '../history/operation.ts';
import { ModelSearch } from './model-search.ts';
import type { Verdict } from './verdict.ts';

/** What an operation has asked for. */
export interface ModelCall<Input = Json> {
  readonly op: string;
  readonly key: string;
  readonly input: Input;
}

/** How a system behaves when it gets one call at a time. */
export interface Model<State, Input = Json, Output = Json> {
  /** Returns the state before the first call. */
  init(): State;
  /**
   * Returns whether the call can give `output` in this state, and the state after it. It must not change `state`. `output` is `undefined`
   * for a call of unknown outcome, which can have given anything.
   */
  step(state: State, call: ModelCall<Input>, output: Output | undefined): readonly [isPossible: boolean, next: State];
  /** Names the independent part of the system that a call uses, such as its key. Each part has a state of its own, and is checked alone. */
  partition?(call: ModelCall<Input>): string;
  /** Compares two states. The default is `isDeepStrictEqual`, which does not see private fields. */
  equal?(a: State, b: State): boolean;
}

/** Limits of {@link checkLinearizable}. */
export interface LinearizableCheckOptions {
  /** How many steps and comparisons the search may make in each partition before it gives up as `undecided`; default 5,000,000. */
  readonly maxSteps?: number | undefined;
}

/**
 * Checks that the operations can have taken effect one at a time, each between its invocation and its return, as the model allows. An
 * operation of unknown outcome may take effect at any time after its invocation, or never. A failed one has no effect.
 *
 * @throws {TypeError} for a model that lacks a function, returns no pair or changes its state; or what the model throws.
 */
export function checkLinearizable<State, Input = Json, Output = Json>(
  history: Pick<HistoryRecorder, 'operations'> | Iterable<Operation>,
  model: Model<State, Input, Output>,
  { maxSteps = 5_000_000 }: LinearizableCheckOptions = {},
): Verdict {
  if (typeof model?.init !== 'function' || typeof model.step !== 'function')
    throw new TypeError('checkLinearizable: the model needs the functions init and step');
  const checker = 'linearizable';
  const untyped = model as Model<State, unknown, unknown>;
  const equal = model.equal?.bind(model) ?? isDeepStrictEqual;
  const step = (state: State, operation: Operation): readonly [boolean, State] => {
    const result = untyped.step(state, operation, operation.outcome === 'ok' ? operation.output : undefined);
    if (Array.isArray(result) && result.length === 2 && typeof result[0] === 'boolean') return result;
    throw new TypeError(`checkLinearizable: step must return [isPossible, nextState], and has not for ${operation.op}`);
  };
  const operations = 'operations' in history ? history.operations() : history;
  let steps = 0;
  let reason: string | undefined;
  for (const [name, part] of Map.groupBy(operations, (operation) => untyped.partition?.(operation))) {
    const initial = model.init();
    const result = new ModelSearch(part, { equal, step }).run(initial, maxSteps);
    if (!equal(initial, model.init()))
      throw new TypeError('checkLinearizable: step has changed the state that it was given; it must return a new one');
    steps += result.steps;
    const where = name === undefined ? '' : `partition ${JSON.stringify(name)}: `;
    if (result.outcome === 'violated') {
      const { message, witness } = result.violation;
      return { checker, outcome: 'violated', steps, violation: { message: where + message, witness } };
    }
    if (result.outcome === 'undecided') reason ??= `${where}not decided within ${maxSteps} steps`;
  }
  return reason === undefined ? { checker, outcome: 'valid', steps } : { checker, outcome: 'undecided', steps, reason };
}
