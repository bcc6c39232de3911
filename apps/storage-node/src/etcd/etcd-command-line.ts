import { defaultEtcdVersion } from '@flotilla/etcd-server';
import { configFromSources, OptionsError, undecodedArgument, variableValue } from '@flotilla/program';
import { readConfigFile, type Setting } from './config-file.ts';
import { type EtcdFlag, etcdFlags, shortfallsOf, switchOf } from './etcd-flags.ts';
import { type EtcdMemberPlan, planMember } from './member-plan.ts';
import { judgeOtherFlag } from './other-flags.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** What a command line of etcd's asks for. */
export type EtcdCommand =
  | { readonly type: 'print'; readonly text: string }
  /** `warnings` name the settings that have no effect. */
  | ({ readonly type: 'run'; readonly warnings: readonly string[] } & EtcdMemberPlan);

/** etcd's arguments among those of `flotilla-node`: all after `etcd`, or all if etcd's client URLs are among them. */
export function etcdArgumentsOf(args: readonly string[]): readonly string[] | undefined {
  if (args[0] === 'etcd') return args.slice(1);
  return args.some((argument) => /^--listen-client-urls(=|$)/.test(argument)) ? args : undefined;
}

/**
 * Reads etcd's arguments, `ETCD_` variables and configuration file. Flags win over variables. As in etcd, a file takes the place of both; only
 * Flotilla's own options count beside it. `version` is Flotilla's.
 *
 * @throws {OptionsError} with every option that is invalid or cannot be honoured.
 */
export function readEtcdCommand(args: readonly string[], environment: Environment, version: string): EtcdCommand {
  const undecoded = undecodedArgument(args);
  if (undecoded !== undefined) throw new OptionsError([`argument ${undecoded} is not valid UTF-8`]);
  const { flags, lines, question } = parseFlags(args);
  if (question === 'help') return { type: 'print', text: helpText() };
  if (question === 'version') {
    const reported = lastValueOf(flags, 'etcd-version') || environment['FLOTILLA_ETCD_VERSION'] || defaultEtcdVersion;
    return { type: 'print', text: `etcd Version: ${reported}\nFlotilla Version: ${version}\n` };
  }
  const warnings: string[] = [];
  let given = [...variablesOf(environment), ...flags];
  const path = lastValueOf(given, 'config-file');
  if (path) {
    const { faults, settings } = readConfigFile(path);
    const unused = given.filter((setting) => !isOwn(setting) && setting.name !== 'config-file');
    for (const { origin } of unused)
      warnings.push(`${origin} is ignored, as in etcd, because there is a configuration file`);
    lines.push(...faults);
    given = [...settings, ...given.filter(isOwn)];
  }
  for (const { name, origin, value } of given.filter((setting) => flagNamed(setting.name) === undefined)) {
    const verdict = judgeOtherFlag(name, value);
    if (verdict.type === 'refused') lines.push(`${origin}: ${verdict.reason}`);
    if (verdict.type === 'unknown') warnings.push(`${origin} is no option, and is ignored`);
    if (verdict.type === 'ignored') warnings.push(`${origin} has no effect`);
  }
  try {
    const plan = planOf(given, environment);
    if (lines.length === 0) return { type: 'run', ...plan, warnings: [...warnings, ...plan.warnings] };
  } catch (error) {
    if (!(error instanceof OptionsError)) throw error;
    lines.push(...error.lines);
  }
  throw new OptionsError(lines);
}

/** Of several settings of one option the last counts. An empty text stands for an option that is not given, as in etcd. */
function planOf(settings: readonly Setting[], environment: Environment) {
  const last = new Map(settings.map((setting) => [setting.name, setting]));
  const flags: Record<string, string | undefined> = {};
  const origins: Record<string, string> = {};
  for (const { name, origin, value } of last.values()) {
    const option = flagNamed(name);
    if (option === undefined || value === '') continue;
    flags[option.key] = option.type === 'flag' ? String(switchOf(value) ?? value) : value;
    origins[option.key] = origin;
  }
  const resolve = (values: Readonly<Record<string, unknown>>) => ({
    ...planMember(values),
    warnings: shortfallsOf(values),
  });
  const own = Object.fromEntries(Object.entries(environment).filter(([variable]) => variable.startsWith('FLOTILLA_')));
  return configFromSources({ options: etcdFlags, resolve }, { flags, origins, environment: own });
}

function flagNamed(name: string): EtcdFlag | undefined {
  return etcdFlags.find(({ flag }) => flag === `--${name}`);
}

function isOwn({ name }: Setting): boolean {
  return flagNamed(name)?.environment.startsWith('FLOTILLA_') === true;
}

function lastValueOf(settings: readonly Setting[], name: string): string | undefined {
  return settings.findLast((setting) => setting.name === name)?.value;
}

function variablesOf(environment: Environment): Setting[] {
  return Object.entries(environment).flatMap(([variable, value]) => {
    if (!variable.startsWith('ETCD_') || !value) return [];
    const name = variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-');
    const setting = { name, value: variableValue(value), origin: `environment variable ${variable}` };
    // No variable of etcd's sets one of Flotilla's own options.
    return isOwn(setting) ? { ...setting, name: variable } : setting;
  });
}

/** Go's syntax: one dash or two, and a value after `=` or as the next argument. A switch takes a value only after `=`. */
function parseFlags(args: readonly string[]) {
  const flags: Setting[] = [];
  const lines: string[] = [];
  let question: 'help' | 'version' | undefined;
  const rest = [...args];
  for (let argument = rest.shift(); argument !== undefined; argument = rest.shift()) {
    const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(argument) ?? [];
    if (name === undefined) lines.push(`${JSON.stringify(argument)} is not an option`);
    else if (name === 'h' || name === 'help') question = 'help';
    else if (name === 'version') question ??= 'version';
    else {
      const option = flagNamed(name);
      const origin = JSON.stringify(`--${name}`).slice(1, -1);
      const isSwitch = option === undefined ? rest[0]?.startsWith('-') !== false : option.type === 'flag';
      const value = attached ?? (isSwitch ? 'true' : rest.shift());
      if (value === undefined) lines.push(`${origin}: expected a value`);
      else if (option === undefined && judgeOtherFlag(name, value).type === 'unknown')
        lines.push(`${origin}: there is no such option`);
      else flags.push({ name, value, origin });
    }
  }
  return { flags, lines, question };
}

function helpText(): string {
  const groups = [...new Set(etcdFlags.map(({ group }) => group))].map((heading) => {
    const rows = etcdFlags
      .filter(({ group }) => group === heading)
      .map(({ argument, description, flag, only }) => {
        return only === undefined ? `  ${`${flag} ${argument}`.padEnd(48)}  ${description}` : `  ${flag}=${only}`;
      });
    return `${heading}:\n${rows.join('\n')}\n`;
  });
  return `Usage: flotilla-etcd [options]

Runs a storage node with etcd's command line. The node opens no ports but those of its URLs, and of --http.

${groups.join('\n')}
etcd's options can also be set by variables (--data-dir by ETCD_DATA_DIR), and Flotilla's own as for flotilla-node.
Flags win over the environment. Options that tune etcd's own storage and transport, such as --backend-batch-limit, are ignored with a
warning. Any other option of etcd is refused by name, unless it is empty, false or 0. The exit codes are those of flotilla-node.
`;
}
