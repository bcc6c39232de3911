import { inspect } from 'node:util';
import { InvalidArgumentError } from '@flotilla/client';
import { encodeStructured } from '@flotilla/collection';
import type { machinepb } from '@flotilla/protocol';
import { isUsableSignal, type Milliseconds, optionChecksWith, whenAborted } from '@flotilla/runtime';
import { decodeStructured } from '@flotilla/txn-format';
import { type AnyMachineDefinition, flawOfName } from '../definition.ts';
import { limits } from '../limits.ts';
import type { Destination } from './command-batches.ts';
import type { MachineCaller } from './machine-caller.ts';

/** The options of a watch of a machine. */
export interface MachineWatchOptions {
  /** Ends the watch without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a call of a machine. */
export interface MachineCallOptions {
  /** Gives the call up. A command that was already sent then ends with `outcomeUnknown`. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the call. */
  readonly timeoutMs?: Milliseconds | undefined;
}

type ResultOf<Function> = Function extends (...args: never) => infer Result ? Result : never;
type InputOf<Function> = Function extends (state: never, ...rest: infer Rest) => unknown
  ? Rest extends []
    ? undefined
    : Rest[0]
  : never;
type ArgumentsOf<Function, Options> =
  undefined extends InputOf<Function>
    ? [input?: InputOf<Function>, options?: Options]
    : [input: InputOf<Function>, options?: Options];

type Untyped = Record<string, (state: never, input: unknown) => unknown>;
type CommandsOf<Definition> = Definition extends { readonly commands: infer Commands } ? Commands : Untyped;
type QueriesOf<Definition> = Definition extends { readonly queries?: infer Queries } ? NonNullable<Queries> : Untyped;

/**
 * One instance of a machine. Inputs and results are structured values. Calls reject with a `MachineError` for what the machine has failed,
 * and otherwise with a `ClientError`. A command that rejects with any code but `machineThrew` and `outcomeUnknown` has had no effect.
 */
export interface Machine<Definition = unknown> {
  /** The name of the machine. */
  readonly name: string;
  readonly id: string;
  /** Runs a command once, and resolves with its result when a majority of the replicas has the command. */
  call<Name extends keyof CommandsOf<Definition> & string>(
    command: Name,
    ...args: ArgumentsOf<CommandsOf<Definition>[Name], MachineCallOptions>
  ): Promise<ResultOf<CommandsOf<Definition>[Name]>>;
  /** Runs a query on a state that has every command which was acknowledged before. */
  query<Name extends keyof QueriesOf<Definition> & string>(
    query: Name,
    ...args: ArgumentsOf<QueriesOf<Definition>[Name], MachineCallOptions>
  ): Promise<ResultOf<QueriesOf<Definition>[Name]>>;
  /** The present result of a query, and then each changed one. A reader that is far behind, or has lost its node, skips to the newest. */
  watch<Name extends keyof QueriesOf<Definition> & string>(
    query: Name,
    ...args: ArgumentsOf<QueriesOf<Definition>[Name], MachineWatchOptions>
  ): AsyncGenerator<ResultOf<QueriesOf<Definition>[Name]>, void>;
  /** Removes the state, and resolves with whether there was one. A later command begins with the initial state. */
  delete(options?: MachineCallOptions): Promise<boolean>;
}

const maxNameLength = 1_000;
const invalid = (message: string): Error => new InvalidArgumentError(message);
const optionCheck = optionChecksWith(invalid);
const checks = {
  call: optionCheck<MachineCallOptions>('machine', { signal: true, timeoutMs: true }),
  watch: optionCheck<MachineWatchOptions>('watch', { signal: true }),
};

/** The calls of `Machine`, without the types of a definition. */
export class MachineHandle implements Machine {
  readonly name: string;
  readonly id: string;
  readonly #groups: number | undefined;
  readonly #caller: MachineCaller;
  readonly #checkWrite: (call: string) => void;

  /** `checkWrite` throws where no command may be sent. @throws {InvalidArgumentError} */
  constructor(
    caller: MachineCaller,
    machine: AnyMachineDefinition | string,
    id: string,
    checkWrite: (call: string) => void = () => {},
  ) {
    const isDefined = typeof machine === 'object' && machine !== null;
    this.name = isDefined ? machine.name : machine;
    const flaw = flawOfName(this.name);
    if (flaw !== undefined) throw invalid(`machine: ${flaw}`);
    if (typeof id !== 'string' || id === '' || !id.isWellFormed() || Buffer.byteLength(id) > limits.maxIdBytes) {
      const got = inspect(id, { depth: 0, maxStringLength: 64 });
      throw invalid(`machine: the id must be a string of 1 to ${limits.maxIdBytes} bytes of UTF-8, got ${got}`);
    }
    this.id = id;
    this.#groups = isDefined ? (machine.groups ?? 1) : undefined;
    this.#caller = caller;
    this.#checkWrite = checkWrite;
  }

  async call(command: string, input?: unknown, options?: MachineCallOptions): Promise<unknown> {
    this.#checkWrite('a command of a machine');
    const destination = this.#destinationOf(checks.call(options));
    return decodeStructured(await this.#caller.command(destination, this.#callOf(command, input)));
  }

  async query(query: string, input?: unknown, options?: MachineCallOptions): Promise<unknown> {
    const destination = this.#destinationOf(checks.call(options));
    return decodeStructured(await this.#caller.query(destination, this.#callOf(query, input)));
  }

  watch(query: string, input?: unknown, options?: MachineWatchOptions): AsyncGenerator<unknown, void> {
    const destination = this.#destinationOf(checks.watch(options));
    const call = this.#callOf(query, input);
    const ending = new AbortController();
    const caller = this.#caller;
    const results = (async function* () {
      const release = whenAborted(destination.signal, () => ending.abort());
      try {
        if (destination.signal?.aborted === true) return;
        for await (const result of caller.watch({ ...destination, signal: ending.signal }, call))
          yield decodeStructured(result);
      } finally {
        release();
      }
    })();
    // A generator would wait for its next result before it returns.
    const finish = results.return.bind(results);
    results.return = (value) => {
      ending.abort();
      return finish(value);
    };
    return results;
  }

  async delete(options?: MachineCallOptions): Promise<boolean> {
    this.#checkWrite('the deletion of a machine');
    const call = { ...this.#callOf('delete', undefined), isDelete: true };
    return decodeStructured(await this.#caller.command(this.#destinationOf(checks.call(options)), call)) as boolean;
  }

  #callOf(name: string, input: unknown): machinepb.Call {
    if (typeof name === 'string' && name.length <= maxNameLength) {
      return { name, input: encodeInput(`${this.name}.${name}`, input), isDelete: false, refusal: '' };
    }
    throw invalid(
      `${this.name}: expected the name of a command or a query, got ${inspect(name, { depth: 0, maxStringLength: 64 })}`,
    );
  }

  #destinationOf({ signal, timeoutMs }: MachineCallOptions = {}): Destination {
    if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs >= 0)) {
      throw invalid(`timeoutMs: must be a number of at least 0, got ${inspect(timeoutMs)}`);
    }
    if (!isUsableSignal(signal)) throw invalid('signal: must be an AbortSignal');
    return { machine: this.name, groups: this.#groups, id: this.id, signal, timeoutMs };
  }
}

function encodeInput(subject: string, value: unknown): Uint8Array {
  let input: Uint8Array;
  try {
    input = encodeStructured(value);
  } catch (error) {
    throw invalid(`${subject}: ${(error as Error).message.replace(/^value/, 'input')}`);
  }
  if (input.length <= limits.maxInputBytes) return input;
  throw invalid(`${subject}: the input has ${input.length} bytes, and the limit is ${limits.maxInputBytes}`);
}
