import { inspect } from 'node:util';
import { isAbortSignal } from './realms.ts';

/** The names of all options of a call. The compiler refuses a list that lacks one, or has one too many. */
export type KnownOptions<Options> = { readonly [Name in keyof Options]-?: true };

/** Emits a process warning for each mistake in the options of one call, the first time that the mistake is made. */
export type OptionCheck = (options: unknown) => void;

/** A call reports no more mistakes than this, so that a program which passes data as options fills neither memory nor its log. */
const maxWarnings = 32;
/** Longer names are cut to this many characters. */
const maxNameLength = 64;

/**
 * Creates the check of one call's options, for mistakes that only a compiler would find otherwise: an option that the call does not
 * know, and an argument that is no object of options. The check changes nothing about the call. Its warnings have the type
 * `FlotillaWarning`, and the code `FLOTILLA_UNKNOWN_OPTION` or `FLOTILLA_INVALID_OPTIONS`.
 *
 * @param call The name under which users know the call, such as `locks.acquire`.
 * @param functionAdvice A sentence for those who pass a function in the place of the options.
 */
export function optionCheck<Options>(call: string, known: KnownOptions<Options>, functionAdvice?: string): OptionCheck {
  const names = new Set(Object.keys(known));
  const listing = names.size === 0 ? 'It takes no options.' : `Known options: ${[...names].sort().join(', ')}.`;
  const reported = new Set<string>();
  const isFirst = (mistake: string): boolean => {
    if (reported.size >= maxWarnings || reported.has(mistake)) return false;
    reported.add(mistake);
    return true;
  };
  const warn = (code: string, text: string): void => process.emitWarning(text, { type: 'FlotillaWarning', code });
  return (options) => {
    if (options === undefined || options === null) return;
    const kind = wrongKindOf(options);
    if (kind !== undefined) {
      if (!isFirst(kind)) return;
      const advice = typeof options === 'function' ? (functionAdvice ?? listing) : listing;
      warn('FLOTILLA_INVALID_OPTIONS', `${call}() ignores ${kind} in the place of an object of options. ${advice}`);
      return;
    }
    const given = options as Readonly<Record<string, unknown>>;
    for (const name in given) {
      if (names.has(name) || given[name] === undefined) continue;
      const shortName = name.slice(0, maxNameLength);
      if (!isFirst(`option ${shortName}`)) continue;
      warn('FLOTILLA_UNKNOWN_OPTION', `${call}() ignores the unknown option ${inspect(shortName)}. ${listing}`);
    }
  };
}

/** What an argument is, unless it is an object whose properties are meant as options. */
function wrongKindOf(options: unknown): string | undefined {
  if (typeof options !== 'object') return `a ${typeof options}`;
  if (Array.isArray(options)) return 'an array';
  if (ArrayBuffer.isView(options)) return 'bytes';
  return isAbortSignal(options) ? 'an AbortSignal' : undefined;
}
