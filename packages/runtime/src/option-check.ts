import { inspect } from 'node:util';
import { nearestName } from './nearest-name.ts';
import { isAbortSignal, isPlainObject } from './realms.ts';
import { inMilliseconds } from './temporal-arguments.ts';

/** The names of all options of a call. The compiler refuses a list that lacks one, or has one too many. */
export type KnownOptions<Options> = { readonly [Name in keyof Options]-?: true };

/** Throws for a mistake in the options of one call. The call goes on with the result, which has milliseconds for each Duration. */
export type OptionCheck = <Options>(options: Options) => Options;

/** Sentences that tell what to write in the place of a usual mistake. */
export interface OptionAdvice {
  /** For a function in the place of the options. */
  readonly forFunction?: string;
  /** For options of other calls, by their names. */
  readonly forNames?: Readonly<Record<string, string>>;
}

/**
 * Why an argument must not be taken for the options of a call, whose names are the keys of `known`. Options are absent, or a plain object
 * without other names. An unknown name is a flaw also if its value is `undefined`, as `keyfile: process.env.KEY` may be.
 */
export function optionsFlawOf(options: unknown, known: object, advice?: OptionAdvice): string | undefined {
  if (options === undefined) return undefined;
  if (!isPlainObject(options)) {
    const flaw = `expected an object of options, got ${described(options)}`;
    return typeof options === 'function' && advice?.forFunction ? `${flaw}. ${advice.forFunction}` : flaw;
  }
  for (const name in options) {
    if (!Object.hasOwn(known, name)) return unknownOption(name, known, advice);
  }
  return undefined;
}

/** Whether options have a name with the value `undefined`, as from an unset variable. That must not turn a protection off. */
export function isSetToUndefined(options: object, name: string): boolean {
  return name in options && Reflect.get(options, name) === undefined;
}

/**
 * As `optionsFlawOf`, for the bounds of a range. A `prefix` that is missing by mistake would select everybody's keys, and so is a flaw too.
 */
export function rangeFlawOf(range: unknown, known: object): string | undefined {
  const hasPrefix = Object.hasOwn(known, 'prefix');
  if (isPlainObject(range)) {
    if (hasPrefix && isSetToUndefined(range, 'prefix'))
      return 'prefix is undefined, and would select every key; leave prefix out if that is meant';
  } else if (hasPrefix && typeof range === 'string') {
    return `expected an object of options, got ${described(range)}; write { prefix: ${described(range)} }`;
  } else if (isInstance(range)) {
    return `expected a range such as { prefix }, got ${described(range)}`;
  }
  return optionsFlawOf(range, known);
}

/**
 * Gives the function by which a package makes the checks of its calls. `errorOf` makes the error by which those calls refuse a bad argument.
 * `call` is the name under which users know a call, such as `locks.acquire`.
 */
export function optionChecksWith(errorOf: (message: string) => Error) {
  return <Options>(call: string, known: KnownOptions<Options>, advice?: OptionAdvice): OptionCheck =>
    (options) => {
      const flaw = optionsFlawOf(options, known, advice);
      if (flaw !== undefined) throw errorOf(`${call}: ${flaw}`);
      return inMilliseconds(options, errorOf);
    };
}

/** Makes the check of a call that refuses a bad argument with a `TypeError`. */
export const optionCheck = optionChecksWith((message) => new TypeError(message));

/** The complaint about a name that is not among the keys of `known`. */
export function unknownOption(name: string, known: object, { forNames = {} }: OptionAdvice = {}): string {
  const names = Object.keys(known).sort();
  const listing = names.length === 0 ? 'the call takes no options' : `the options are ${names.join(', ')}`;
  const flaw = `unknown option ${described(name)}; ${listing}`;
  if (Object.hasOwn(forNames, name)) return `${flaw}. ${forNames[name]}`;
  const meant = nearestName(name, names);
  return meant === undefined ? flaw : `${flaw}. Did you mean '${meant}'?`;
}

function isInstance(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value);
}

/** The fields of an instance are not shown, because they may be anybody's data. */
function described(value: unknown): string {
  if (typeof value === 'function') return 'a function';
  if (!isInstance(value))
    return inspect(value, { depth: 0, maxArrayLength: 8, maxStringLength: 64, breakLength: Number.POSITIVE_INFINITY });
  if ('then' in value && typeof value.then === 'function') return 'a promise, which has to be awaited';
  const name = value.constructor?.name;
  if (isAbortSignal(value)) return 'an AbortSignal; write { signal }';
  const kind = name === 'Object' ? 'an object that inherits from another' : `an instance of ${name || 'a class'}`;
  return `${kind}; write a plain object`;
}
