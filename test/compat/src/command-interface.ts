import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** An option of a command. */
export interface OptionEntry {
  /** The long flag first. */
  readonly flags: readonly string[];
  readonly value: 'none' | 'optional' | 'required';
  readonly isMandatory: boolean;
  readonly choices: readonly string[] | undefined;
  readonly variable: string | undefined;
  /** The flags that cannot be given together with this one. */
  readonly excludes: readonly string[];
}

/** A positional argument of a command. */
export interface ArgumentEntry {
  readonly name: string;
  readonly isRequired: boolean;
  readonly isVariadic: boolean;
  readonly choices: readonly string[] | undefined;
}

/** A command or sub-command, as its parser knows it. */
export interface CommandTable {
  /** The name, then the aliases. */
  readonly names: readonly string[];
  /** Whether the command does something without a sub-command. */
  readonly runsAlone: boolean;
  readonly options: readonly OptionEntry[];
  readonly arguments: readonly ArgumentEntry[];
  readonly commands: readonly CommandTable[];
}

/** The file that `command-probe.ts` writes. */
export interface ProbeResult {
  readonly table: CommandTable | undefined;
  readonly variables: readonly string[];
}

/** What scripts and supervisors can rely on in a command. */
export interface CommandInterface {
  readonly table: CommandTable;
  /** The environment variables that a server reads for its options. */
  readonly variables: readonly string[];
  /** The keys of a server's configuration file, as `--print-config` shows them. */
  readonly configKeys: readonly string[];
  /** The exit codes that the help lists. */
  readonly exitCodes: readonly number[];
  /** The exit code with which the command really ends, for each of a few command lines that need no cluster. */
  readonly endings: ReadonlyMap<string, number | string>;
}

const probe = new URL('../dist/command-probe.js', import.meta.url).href;
const known = new Map<string, CommandInterface>();

/** Runs the main module of a command a few times to learn its interface, once in a process. No server is started. */
export async function readCommandInterface(main: string): Promise<CommandInterface> {
  if (!known.has(main)) known.set(main, await probeCommand(main));
  return known.get(main)!;
}

async function probeCommand(main: string): Promise<CommandInterface> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-compat-'));
  const endings = new Map<string, number | string>();
  const run = async (flag: string) => {
    const file = join(directory, `${endings.size}.json`);
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_'));
    const options = { cwd: directory, env: { ...Object.fromEntries(inherited), COMMAND_PROBE_FILE: file } };
    const { output, errors } = await new Promise<{ output: string; errors: string }>((resolve) => {
      execFile(process.execPath, ['--import', probe, main, flag], options, (error, output, errors) => {
        endings.set(flag, error === null ? 0 : (error.code ?? String(error.signal)));
        resolve({ output, errors });
      });
    });
    const { table, variables } = JSON.parse(await readFile(file, 'utf8')) as ProbeResult;
    return { output, errors, table, variables };
  };
  try {
    const { output: help, errors, table = tableOfHelp(help) } = await run('--help');
    if (table.options.length === 0) throw new Error(`${main} --help shows no options:\n${errors}`);
    await run('--no-such-option');
    const isServer = table.options.some(({ flags }) => flags.includes('--print-config'));
    const config = isServer ? await run('--print-config') : undefined;
    const configKeys = endings.get('--print-config') === 0 ? Object.keys(JSON.parse(config!.output)) : [];
    const [, listed = ''] = help.split('Exit codes:');
    const exitCodes = [...listed.matchAll(/(?:^|·)\s*(\d+) /gm)].map(([, code]) => Number(code));
    return { table, variables: config?.variables ?? [], configKeys, exitCodes, endings };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** `flotilla-etcd` reads its flags as Go does, without commander. Its help lists every flag, and the only value that some flags take. */
function tableOfHelp(help: string): CommandTable {
  const options = Array.from(
    help.matchAll(/^ +(--[\w-]+)(?:( <)|=(\S+))?/gm),
    ([, flag = '', placeholder, onlyValue]): OptionEntry => ({
      flags: [flag],
      value: placeholder === undefined && /^(true|false|)$/.test(onlyValue ?? '') ? 'optional' : 'required',
      isMandatory: false,
      choices: onlyValue === undefined ? undefined : [onlyValue],
      variable: undefined,
      excludes: [],
    }),
  );
  return { names: [], runsAlone: true, options, arguments: [], commands: [] };
}
