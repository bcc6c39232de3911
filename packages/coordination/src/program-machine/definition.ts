import { inspect, types } from 'node:util';
import { isPlainObject, type KnownOptions, optionsFlawOf } from '@flotilla/runtime';
import { limits } from './limits.ts';

/** What a command may know beside its state and its input. All of it is the same on every replica. */
export interface MachineContext {
  /** The id of the instance. */
  readonly id: string;
  /** The time at which the leader took the command, as `Date.now()` returns it. It never falls. */
  readonly time: number;
  /** Returns the command's next random number, as `Math.random()` does. It is not fit for secrets. */
  readonly random: () => number;
}

/** Commands by their names. Each changes the state in place, and returns its result. */
export type Commands<State> = Record<string, (state: State, input: never, context: MachineContext) => unknown>;

/** Queries by their names. Each returns its result, and changes nothing. */
export type Queries<State> = Record<string, (state: State, input: never) => unknown>;

/** A replicated state machine. Its functions are synchronous, and depend on nothing but their arguments. */
export interface MachineDefinition<State extends object, OwnCommands = Commands<State>, OwnQueries = Queries<State>> {
  /** 1 to 100 letters, digits, dots, hyphens and underscores. */
  readonly name: string;
  /** Returns a new state, for an instance that has had no command. */
  readonly initial: (id: string) => State;
  readonly commands: OwnCommands;
  readonly queries?: OwnQueries | undefined;
  /** The number of raft groups over which the instances are spread, from 1 to 64. Defaults to 1, and cannot change after the first call. */
  readonly groups?: number | undefined;
  /** Has to rise whenever `initial` or a command changes. Defaults to 1. */
  readonly version?: number | undefined;
  /** Returns the state of this version for one of the earlier version `from`. An instance is upgraded when it is next used. */
  readonly upgrade?: ((state: AnyState, from: number) => NoInfer<State>) | undefined;
  /** The definition of an earlier version, which this node runs until the upgrade. */
  readonly previous?: AnyMachineDefinition | undefined;
}

/** The definition of any machine. */
export type AnyMachineDefinition = MachineDefinition<AnyState>;

// biome-ignore lint/suspicious/noExplicitAny: a state is both taken and returned, so no other type fits all.
type AnyState = any;

const known: KnownOptions<AnyMachineDefinition> = {
  ...{ name: true, initial: true, commands: true, queries: true },
  ...{ groups: true, version: true, upgrade: true, previous: true },
};

/** Checks the definition of a machine, and returns it with the types that `db.machine` needs. @throws {TypeError} */
export function defineMachine<
  State extends object,
  OwnCommands extends Commands<State>,
  OwnQueries extends Queries<State> = Record<never, never>,
>(
  definition: MachineDefinition<State, OwnCommands & Commands<State>, OwnQueries & Queries<State>>,
): MachineDefinition<State, OwnCommands, OwnQueries> {
  const flaw = flawOfDefinition(definition);
  if (flaw !== undefined) throw new TypeError(`defineMachine: ${flaw}`);
  return definition;
}

/** Checks the machines that a node is given. `source` names the list in errors. @throws {TypeError} */
export function checkDefinitions(list: unknown, source = 'machines'): asserts list is readonly AnyMachineDefinition[] {
  if (!Array.isArray(list)) throw new TypeError(`${source}: expected an array of definitions, got ${shown(list)}`);
  const names = new Set<string>();
  for (const [position, definition] of list.entries()) {
    const flaw = flawOfDefinition(definition);
    if (flaw !== undefined) throw new TypeError(`${source}[${position}]: ${flaw}`);
    const { name } = definition as AnyMachineDefinition;
    if (names.has(name))
      throw new TypeError(`${source}: two are named ${name}; an earlier version belongs in previous`);
    names.add(name);
  }
}

/** What is wrong with the name of a machine, if anything. */
export function flawOfName(name: unknown): string | undefined {
  if (typeof name === 'string' && /^[\w.-]{1,100}$/.test(name)) return undefined;
  return `name: expected 1 to 100 letters, digits, dots, hyphens and underscores, got ${shown(name)}`;
}

/** The definitions that one holds, by their versions, the latest first. */
export function versionsOf(definition: AnyMachineDefinition | undefined): Map<number, AnyMachineDefinition> {
  const versions = new Map<number, AnyMachineDefinition>();
  for (let one = definition; one !== undefined; one = one.previous) versions.set(one.version ?? 1, one);
  return versions;
}

function flawOfDefinition(definition: unknown): string | undefined {
  if (!isPlainObject(definition)) return `expected the definition of a machine, got ${shown(definition)}`;
  const { commands, groups = 1, initial, name, previous, queries = {}, upgrade, version = 1 } = definition;
  const flaw =
    optionsFlawOf(definition, known) ??
    flawOfName(name) ??
    flawOfFunction('initial', initial) ??
    flawOfFunctions('commands', commands) ??
    flawOfFunctions('queries', queries) ??
    flawOfNumber('groups', groups, limits.maxGroups) ??
    flawOfNumber('version', version, 2 ** 32 - 1) ??
    (upgrade === undefined ? undefined : flawOfFunction('upgrade', upgrade));
  if (flaw !== undefined || previous === undefined) return flaw;
  const earlier = previous as AnyMachineDefinition | null;
  if (earlier?.name !== name || (earlier?.version ?? 1) >= (version as number)) {
    return 'previous: expected a definition with the same name and a lower version';
  }
  const inner = flawOfDefinition(previous);
  return inner && `previous: ${inner}`;
}

function flawOfFunctions(field: string, functions: unknown): string | undefined {
  if (!isPlainObject(functions)) return `${field}: expected an object of functions, got ${shown(functions)}`;
  return Object.entries(functions)
    .map(([name, one]) => flawOfFunction(`${field}.${name}`, one))
    .find((flaw) => flaw !== undefined);
}

function flawOfFunction(field: string, value: unknown): string | undefined {
  if (typeof value !== 'function') return `${field}: expected a function, got ${shown(value)}`;
  if (!types.isAsyncFunction(value) && !types.isGeneratorFunction(value)) return undefined;
  return `${field}: must be synchronous and no generator, since every replica runs it at one place in the log`;
}

function flawOfNumber(field: string, value: unknown, most: number): string | undefined {
  if (Number.isInteger(value) && (value as number) >= 1 && (value as number) <= most) return undefined;
  return `${field}: expected a whole number from 1 to ${most}, got ${shown(value)}`;
}

function shown(value: unknown): string {
  return inspect(value, { depth: -1, maxStringLength: 120 });
}
