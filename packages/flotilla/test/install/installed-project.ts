import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** What a command has printed, and how it ended. */
export interface CommandEnd {
  readonly code: number;
  readonly output: string;
}

/** A tarball of the package, and the paths of the files in it. */
export interface PackedPackage {
  readonly tarball: string;
  readonly files: readonly string[];
}

/** An empty project outside the checkout, in which people install and run the package. */
export class InstalledProject {
  readonly directory: string;
  readonly #children: ChildProcess[] = [];

  private constructor(directory: string) {
    this.directory = directory;
  }

  static async create(parent = tmpdir()): Promise<InstalledProject> {
    const directory = await realpath(await mkdtemp(join(parent, 'flotilla-project-')));
    await writeFile(join(directory, 'package.json'), '{"name":"project","private":true}\n');
    return new InstalledProject(directory);
  }

  /** Packs the package into this project as the last build has left it. npm's scripts would build again, under running tests. */
  async pack(): Promise<PackedPackage> {
    const home = fileURLToPath(new URL('../..', import.meta.url));
    if (!existsSync(join(home, 'dist', 'bin'))) throw new Error('the package is not built; run `npm run build` first');
    const report = await npm(home, ['pack', '--ignore-scripts', '--json', '--pack-destination', this.directory]);
    // A list or an object, depending on the version of npm.
    const [packed] = Object.values<{ filename: string; files: { path: string }[] }>(JSON.parse(report));
    if (packed === undefined) throw new Error(`npm has packed nothing: ${report}`);
    return { tarball: `./${packed.filename}`, files: packed.files.map(({ path }) => path) };
  }

  /**
   * Makes the next installation take libraries in the versions of the checkout's lockfile, which `npm ci` has left in npm's cache. npm
   * drops the entries that the installed package does not depend on.
   */
  async lockVersions(): Promise<void> {
    const lock = JSON.parse(await readFile(new URL('../../../../package-lock.json', import.meta.url), 'utf8'));
    const libraries = Object.entries<{ link?: boolean }>(lock.packages).filter(
      ([path, { link }]) => path.startsWith('node_modules/') && link !== true,
    );
    const packages = { '': {}, ...Object.fromEntries(libraries) };
    await this.write('package-lock.json', JSON.stringify({ lockfileVersion: lock.lockfileVersion, packages }));
  }

  /**
   * Installs what `specifiers` name, from npm's cache where that has everything. Returns why it cannot be had here, where no registry
   * answers.
   *
   * @throws when npm fails otherwise.
   */
  async install(...specifiers: readonly string[]): Promise<string | undefined> {
    const flags = ['--prefer-offline', '--engine-strict', '--no-audit', '--no-fund', '--loglevel=error'];
    try {
      await npm(this.directory, ['install', ...flags, ...specifiers]);
      return undefined;
    } catch (error) {
      const said = String((error as { stderr?: string }).stderr ?? error);
      if (!/ENOTCACHED|ENOTFOUND|ECONNREFUSED|ETIMEDOUT|EAI_AGAIN|ENETUNREACH|ECONNRESET/.test(said)) throw error;
      process.stderr.write("skipped: npm's cache lacks what the package needs, and no registry answers\n");
      return 'no registry answers';
    }
  }

  /** Bundles a program into `out`, as the manual's recipe says unless `change` alters it. */
  async bundle(program: string, change = (recipe: string) => recipe): Promise<void> {
    const page = await readFile(new URL('../../docs/database.md', import.meta.url), 'utf8');
    const recipe = /npx esbuild program\.mjs ((?:.*\\\n)*.*)\n/.exec(page)?.[1];
    if (recipe === undefined) throw new Error('the manual has no recipe for esbuild');
    const esbuild = fileURLToPath(new URL('../../../../node_modules/.bin/esbuild', import.meta.url));
    await run('sh', ['-c', `"${esbuild}" ${program} ${change(recipe)}`], { cwd: this.directory, env: environment() });
  }

  async write(path: string, text: string): Promise<void> {
    await mkdir(join(this.directory, path, '..'), { recursive: true });
    await writeFile(join(this.directory, path), text);
  }

  /** Runs a program of Node, or an installed command, to its end. */
  run(command: string, ...args: readonly string[]): Promise<CommandEnd> {
    const [program, first] = this.#programOf(command);
    return this.#execute(program, [...first, ...args]);
  }

  /** Runs a file with Node to its end. */
  runFile(path: string, ...args: readonly string[]): Promise<CommandEnd> {
    return this.#execute(process.execPath, [path, ...args]);
  }

  async #execute(program: string, args: readonly string[]): Promise<CommandEnd> {
    const options = { cwd: this.directory, env: environment(), timeout: 120_000 };
    try {
      const { stdout } = await run(program, [...args], options);
      return { code: 0, output: stdout };
    } catch (error) {
      const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
      return { code, output: `${stdout}${stderr}` };
    }
  }

  /** Starts a file with Node. */
  startFile(path: string, ...args: readonly string[]): ChildProcess {
    const options = { cwd: this.directory, env: environment() };
    const child = spawn(process.execPath, [path, ...args], { ...options, stdio: ['ignore', 'pipe', 'inherit'] });
    this.#children.push(child);
    return child;
  }

  /** Starts a command through npm, as `npm start` and a user's own scripts do. */
  startScript(name: string): ChildProcess {
    const child = spawn('npm', ['run', name], {
      cwd: this.directory,
      env: environment(),
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    child.stdout.resume();
    this.#children.push(child);
    return child;
  }

  async remove(): Promise<void> {
    for (const child of this.#children) if (child.exitCode === null) child.kill('SIGKILL');
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  #programOf(command: string): [string, readonly string[]] {
    if (/\.[cm]?js$/.test(command)) return [process.execPath, [command]];
    return [join(this.directory, 'node_modules', '.bin', command), []];
  }
}

/** Runs npm and returns its output. On Windows npm is a batch file, which only a shell starts. */
async function npm(cwd: string, args: readonly string[]): Promise<string> {
  const shell = process.platform === 'win32';
  const authorities = process.env['FLOTILLA_NPM_CA_CERTS'];
  const env = authorities === undefined ? environment() : { ...environment(), NODE_EXTRA_CA_CERTS: authorities };
  const options = { cwd, shell, env, timeout: 1_000_000, maxBuffer: 64 * 1024 * 1024 };
  return (await run('npm', shell ? args.map((argument) => `"${argument}"`) : args, options)).stdout;
}

/** What the test itself was started with must not reach a user's project, except for the settings by which npm finds packages. */
function environment(): NodeJS.ProcessEnv {
  const kept = /^(npm_config_(cache|registry|offline|userconfig)|NODE_EXTRA_CA_CERTS)$/;
  const own = Object.entries(process.env).filter(
    ([name]) => kept.test(name) || !/^(npm_|FLOTILLA_|NODE_|VITEST)/.test(name),
  );
  return { ...Object.fromEntries(own), NEXT_TELEMETRY_DISABLED: '1' };
}
