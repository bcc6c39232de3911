import { type ChildProcess, type SpawnOptions, spawnSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve, sep } from 'node:path';

/** The signals by which a fault of native code ends a process, with a core dump. */
const crashSignals: readonly NodeJS.Signals[] = [
  'SIGSEGV',
  'SIGABRT',
  'SIGBUS',
  'SIGILL',
  'SIGFPE',
  'SIGTRAP',
  'SIGSYS',
];
/** The other signals that leave a core dump. */
const dumpingSignals: readonly NodeJS.Signals[] = [...crashSignals, 'SIGQUIT', 'SIGXCPU', 'SIGXFSZ'];

/** How the process was started. */
export interface CrashOptions extends Pick<SpawnOptions, 'env'> {
  readonly cwd?: string | undefined;
  readonly logPath?: string | undefined;
}

/**
 * Keeps what a process leaves when it ends by a signal that the test has not sent: its core dump, its log, and copies of its data
 * directories, before the test removes them or starts another process on them.
 *
 * After a crash that is done at once, and standard error says where. Tests also let processes kill themselves, so after another signal it is
 * done only if somebody asks for {@link keep}.
 */
export class CrashEvidence {
  readonly #name: string;
  readonly #child: ChildProcess;
  readonly #options: CrashOptions;
  readonly #sentSignals = new Set<NodeJS.Signals>();
  #kept: string | undefined;

  /** To be made right after the process. It may dump core from now on, whatever the limit of the test's own process is. */
  constructor(name: string, child: ChildProcess, options: CrashOptions = {}) {
    this.#name = name;
    this.#child = child;
    this.#options = options;
    limitCore(child, 'unlimited');
    child.prependOnceListener('exit', (_code, signal) => {
      if (signal === null || !crashSignals.includes(signal) || this.wasSent(signal)) return;
      process.stderr.write(`${name} crashed with ${signal}; ${this.keep()}\n`);
    });
  }

  /** Sends a signal, which then leaves no evidence. */
  send(signal: NodeJS.Signals): void {
    if (dumpingSignals.includes(signal)) limitCore(this.#child, '0');
    if (this.#child.kill(signal)) this.#sentSignals.add(signal);
  }

  wasSent(signal: NodeJS.Signals): boolean {
    return this.#sentSignals.has(signal);
  }

  /** Keeps the evidence of a process that has ended, once. Returns a clause that says what is kept where. */
  keep(): string {
    try {
      this.#kept ??= this.#keep();
    } catch (error) {
      // The end of the process is the failure to report.
      this.#kept = `its files could not be kept: ${String(error)}`;
    }
    return this.#kept;
  }

  #keep(): string {
    const { cwd = '.', env, logPath } = this.#options;
    const { pid, signalCode, spawnargs } = this.#child;
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-crash-'));
    const core = dumpingSignals.includes(signalCode as NodeJS.Signals) ? findCore(cwd, pid as number) : undefined;
    if (core !== undefined) {
      cpSync(core, join(folder, 'core'));
      rmSync(core);
    }
    const paths = [...dataDirectoriesOf(spawnargs, env ?? {}, cwd), ...(logPath === undefined ? [] : [logPath])];
    for (const [position, path] of paths.entries()) {
      // A socket cannot be copied.
      const filter = (source: string): boolean => !lstatSync(source).isSocket() && source !== folder;
      cpSync(path, join(folder, `${position + 1}-${basename(path)}`), { recursive: true, filter });
    }
    const kept = `the files of ${this.#name} are kept in ${folder}`;
    if (core !== undefined) return `${kept}, with its core dump`;
    return `${kept}, without a core dump${corePattern() === undefined ? '' : ` (core_pattern is ${corePattern()})`}`;
  }
}

/** Sets the soft limit of one process. Without util-linux, or above the hard limit, the process keeps the limit that it has inherited. */
function limitCore({ pid }: ChildProcess, bytes: string): void {
  if (process.platform !== 'linux' || pid === undefined) return;
  spawnSync('prlimit', [`--pid=${pid}`, `--core=${bytes}:`], { stdio: 'ignore' });
}

function corePattern(): string | undefined {
  const file = '/proc/sys/kernel/core_pattern';
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
}

/** The newest file that matches the pattern of core(5). A pattern that begins with a pipe gives the dump to a program, such as systemd's. */
function findCore(cwd: string, pid: number): string | undefined {
  const pattern = corePattern();
  if (pattern === undefined || pattern.startsWith('|')) return undefined;
  const directory = resolve(cwd, dirname(pattern));
  if (!existsSync(directory)) return undefined;
  const name = basename(pattern).replace(/%.|\W/g, (part) => {
    if (part === '%p') return String(pid);
    return part.length > 1 ? '.*' : `\\${part}`;
  });
  return readdirSync(directory)
    .filter((file) => new RegExp(`^${name}(\\.${pid})?$`).test(file))
    .map((file) => join(directory, file))
    .filter((path) => statSync(path).isFile())
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0];
}

/** What `--data-dir` or a variable like `FLOTILLA_DATA_DIR` names, and any other argument that is a temporary directory. */
function dataDirectoriesOf(args: readonly string[], env: NodeJS.ProcessEnv, cwd: string): string[] {
  const named = [
    ...args.filter((arg, position) => args[position - 1] === '--data-dir' || arg.startsWith(tmpdir() + sep)),
    ...Object.entries(env).flatMap(([name, value]) => (name.endsWith('DATA_DIR') && value ? [value] : [])),
  ];
  const paths = new Set(named.map((path) => resolve(cwd, path)));
  return [...paths].filter((path) => existsSync(path) && statSync(path).isDirectory());
}
