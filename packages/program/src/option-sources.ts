import type { ForeignOption } from './option.ts';
import { OptionsConfigError, type OptionViolation } from './options-config-error.ts';
import type { ProgramDescription } from './program-description.ts';
import { variableValue } from './variable-value.ts';

/** The option values of each source. Texts are as typed; a file's values are as parsed from its JSON. */
export interface OptionSources {
  /** Values of flags, by option key; `true` for one without an argument. */
  readonly flags: Readonly<Record<string, string | true | undefined>>;
  /** Where values among `flags` were given, by option key, if not as flags. */
  readonly origins?: Readonly<Record<string, string>> | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Name and content of the configuration file, if one was named. */
  readonly file?: { readonly path: string; readonly content: string } | undefined;
}

/** Why a configuration file in another encoding is refused. */
export const notUtf8 = 'not UTF-8; the file may be in UTF-16 or Latin-1, so save it as UTF-8';

/** The options cannot be used; `lines` says for each violation which option, which value and from where. */
export class OptionsError extends Error {
  readonly code = 'invalidOptions';
  readonly lines: readonly string[];

  constructor(lines: readonly string[]) {
    super(lines.length === 1 ? `invalid option: ${lines[0]}` : `${lines.length} invalid options`);
    this.name = 'OptionsError';
    this.lines = lines;
  }
}

/**
 * Puts the sources together: flags win over the environment, which wins over the file, which wins over the defaults.
 *
 * @throws {OptionsError} with every violation at once.
 */
export function configFromSources<Config extends object>(
  program: Pick<ProgramDescription<Config>, 'resolve'> & { readonly options: readonly ForeignOption[] },
  sources: OptionSources,
): Config {
  const fromFile = readFileValues(sources.file);
  const given: Record<string, unknown> = { ...fromFile.values };
  const origins = new Map(Object.keys(given).map((key) => [key, `${key} in ${sources.file?.path}`]));
  for (const option of program.options) {
    const flag = sources.flags[option.key];
    const variable = variableValue(sources.environment[option.environment] ?? '');
    if (flag !== undefined) {
      given[option.key] = typedValue(option, flag);
      origins.set(option.key, sources.origins?.[option.key] ?? option.flag);
    } else if (variable !== '') {
      given[option.key] = typedValue(option, variable);
      origins.set(option.key, `environment variable ${option.environment}`);
    }
  }
  const lines = [...fromFile.violations];
  try {
    const config = program.resolve(given);
    if (lines.length === 0) return config;
  } catch (error) {
    if (!(error instanceof OptionsConfigError)) throw error;
    lines.push(...error.violations.map((violation) => lineOf(violation, program.options, origins)));
  }
  throw new OptionsError(lines);
}

interface FileValues {
  readonly values: Readonly<Record<string, unknown>>;
  readonly violations: readonly string[];
}

function readFileValues(file: OptionSources['file']): FileValues {
  if (file === undefined) return { values: {}, violations: [] };
  // No JSON has this character, and UTF-16 has it beside each letter of ASCII.
  if (file.content.includes('\0')) return { values: {}, violations: [`${file.path}: ${notUtf8}`] };
  try {
    const parsed: unknown = JSON.parse(file.content);
    if (typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed)) {
      const violations = repeatedNames(file.content).map(
        (name) => `${name} in ${file.path} is given more than once; remove all but one`,
      );
      return { values: parsed as FileValues['values'], violations };
    }
    return { values: {}, violations: [`${file.path}: expected one JSON object of options`] };
  } catch (error) {
    return { values: {}, violations: [`${file.path}: not valid JSON: ${(error as Error).message}`] };
  }
}

/** The names that occur more than once in valid JSON. `JSON.parse` takes the last value of each without a word. */
function repeatedNames(json: string): string[] {
  const strings = json.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?/g);
  const names = [...strings].flatMap(([, text = '', colon]) =>
    colon === undefined ? [] : (JSON.parse(text) as string),
  );
  return [...new Set(names.filter((name, at) => names.indexOf(name) !== at))];
}

/** Text that is not a number stays text, so that the complaint shows what was typed. */
function typedValue(option: ForeignOption, text: string | true): unknown {
  if (option.type === 'flag')
    return ({ true: true, '1': true, false: false, '0': false } as const)[String(text)] ?? text;
  return option.type === 'number' && typeof text === 'string' && /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text;
}

function lineOf(
  { option, value, reason }: OptionViolation,
  options: readonly ForeignOption[],
  origins: ReadonlyMap<string, string>,
): string {
  const flag = options.find(({ key }) => key === option)?.flag ?? option;
  const shown = value === undefined ? '' : ` is ${JSON.stringify(value)}`;
  return `${origins.get(option) ?? `${flag} (default)`}${shown}: ${reason}`;
}
