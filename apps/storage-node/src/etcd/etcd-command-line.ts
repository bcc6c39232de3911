import { defaultEtcdVersion } from '@flotilla/etcd-server';
import { configFromSources, OptionsError, undecodedArgument } from '@flotilla/program';
import { etcdFlags, refusalOfFlag } from './etcd-flags.ts';
import { type EtcdMemberPlan, planMember } from './member-plan.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** What a command line of etcd's asks for. */
export type EtcdCommand =
  | { readonly type: 'print'; readonly text: string }
  /** `ignored` are variables that begin with `ETCD_` and are no option. As in etcd, they are worth a warning. */
  | ({ readonly type: 'run'; readonly ignored: readonly string[] } & EtcdMemberPlan);

/** etcd's arguments among those of `flotilla-node`: all after `etcd`, or all if etcd's client URLs are among them. */
export function etcdArgumentsOf(args: readonly string[]): readonly string[] | undefined {
  if (args[0] === 'etcd') return args.slice(1);
  return args.some((argument) => /^--listen-client-urls(=|$)/.test(argument)) ? args : undefined;
}

/**
 * Reads etcd's arguments and `ETCD_` variables; flags win. `version` is Flotilla's.
 *
 * @throws {OptionsError} with every option that is invalid or cannot be honoured.
 */
export function readEtcdCommand(args: readonly string[], environment: Environment, version: string): EtcdCommand {
  const undecoded = undecodedArgument(args);
  if (undecoded !== undefined) throw new OptionsError([`argument ${undecoded} is not valid UTF-8`]);
  const { flags, lines, question } = parseFlags(args);
  if (question === 'help') return { type: 'print', text: helpText() };
  if (question === 'version') {
    const reported = flags['etcdVersion'] ?? (environment['FLOTILLA_ETCD_VERSION'] || defaultEtcdVersion);
    return { type: 'print', text: `etcd Version: ${reported}\nFlotilla Version: ${version}\n` };
  }
  const ignored: string[] = [];
  for (const [variable, value = ''] of Object.entries(environment)) {
    if (!variable.startsWith('ETCD_') || value === '') continue;
    if (etcdFlags.some((flag) => flag.environment === variable)) continue;
    const refusal = refusalOfFlag(variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-'));
    if (refusal === undefined) ignored.push(variable);
    else lines.push(`environment variable ${variable}: ${refusal}`);
  }
  try {
    const plan = configFromSources({ options: etcdFlags, resolve: planMember }, { flags, environment });
    if (lines.length === 0) return { type: 'run', ignored, ...plan };
  } catch (error) {
    if (!(error instanceof OptionsError)) throw error;
    lines.push(...error.lines);
  }
  throw new OptionsError(lines);
}

/** Go's syntax: one dash or two, and a value after `=` or as the next argument. A switch takes a value only after `=`. */
function parseFlags(args: readonly string[]) {
  const flags: Record<string, string | true | undefined> = {};
  const lines: string[] = [];
  let question: 'help' | 'version' | undefined;
  const rest = [...args];
  for (let argument = rest.shift(); argument !== undefined; argument = rest.shift()) {
    const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(argument) ?? [];
    const option = etcdFlags.find(({ flag }) => flag === `--${name}`);
    if (name === undefined) lines.push(`${JSON.stringify(argument)} is not an option`);
    else if (name === 'h' || name === 'help') question = 'help';
    else if (name === 'version') question ??= 'version';
    else if (option === undefined) {
      lines.push(`${JSON.stringify(`--${name}`).slice(1, -1)}: ${refusalOfFlag(name) ?? 'there is no such option'}`);
      if (attached === undefined && rest[0]?.startsWith('-') === false) rest.shift();
    } else {
      const value = option.type === 'flag' ? (attached?.toLowerCase() ?? true) : (attached ?? rest.shift());
      if (value === undefined) lines.push(`${option.flag}: expected a value`);
      // etcd takes an empty text for an option that is not given.
      flags[option.key] = value || undefined;
    }
  }
  return { flags, lines, question };
}

function helpText(): string {
  const groups = [...new Set(etcdFlags.map(({ group }) => group))].map((heading) => {
    const rows = etcdFlags
      .filter(({ group }) => group === heading)
      .map(({ argument, description, flag, only }) => {
        return only === undefined ? `  ${`${flag} ${argument}`.padEnd(44)}  ${description}` : `  ${flag}=${only}`;
      });
    return `${heading}:\n${rows.join('\n')}\n`;
  });
  return `Usage: flotilla-etcd [options]

Runs a storage node with etcd's command line. The node opens no ports but those of its URLs, and of --http.

${groups.join('\n')}
etcd's options can also be set by variables (--data-dir by ETCD_DATA_DIR), and Flotilla's own as for flotilla-node.
Flags win over the environment. Any other option of etcd is refused by name. The exit codes are those of flotilla-node.
`;
}
