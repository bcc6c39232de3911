// What every command of the checkout begins with: a Node that Flotilla supports, and the packages of the lockfile.
import '../../../packages/runtime/startup/command-check.cjs';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the checkout, without a trailing separator. */
export const root = fileURLToPath(new URL('../../..', import.meta.url)).replace(/[\\/]$/, '');

const modules = join(root, 'node_modules');
/** The packages of the programs that are not named after their package. */
const packageOf = { biome: '@biomejs/biome', tsc: 'typescript' };

/** Installs from the lockfile unless what is installed already comes from this very lockfile. */
export function setUp() {
  const lock = createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');
  const stamp = join(modules, '.flotilla-lock');
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === lock) return;
  process.stderr.write('Installing packages from the lockfile ...\n');
  // Whoever sets up builds next, so that `prepare.mjs` need not.
  process.env.FLOTILLA_IS_SETTING_UP = '1';
  run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'], { quiet: true });
  writeFileSync(stamp, lock);
}

/**
 * Runs a command from the root and ends this process when it fails. A quiet command's output is shown only then.
 */
export function run(command, args, { quiet = false } = {}) {
  const result = runToEnd(command, args, { quiet });
  if (result.status === 0) return;
  if (quiet) process.stderr.write(`${result.stdout ?? ''}${result.stderr ?? ''}`);
  process.stderr.write(`${command} ${args.join(' ')} failed${result.error ? `: ${result.error.message}` : ''}\n`);
  process.exit(result.status ?? 1);
}

/** Runs a command from the root and returns how it ended. */
export function runToEnd(command, args, { quiet = false } = {}) {
  return spawnSync(...withoutShell(command, args), {
    cwd: root,
    env: quietNx(process.env),
    stdio: quiet ? ['ignore', 'pipe', 'pipe'] : ['ignore', 'inherit', 'inherit'],
    encoding: 'utf8',
    maxBuffer: 256 * 1024 * 1024,
  });
}

/**
 * The program and the arguments that run a command without a shell. On Windows `npm` and the programs in `node_modules/.bin` are batch
 * files, which only a shell can start, and a shell splits paths at their spaces. So Node runs the scripts behind them.
 */
export function withoutShell(command, args) {
  if (command.startsWith(modules)) return [process.execPath, [command, ...args]];
  if (command !== 'npm' || process.platform !== 'win32') return [command, args];
  const running = process.env.npm_execpath;
  const bundled = join(dirname(process.execPath), 'node_modules', 'npm', 'bin', 'npm-cli.js');
  return [process.execPath, [running?.endsWith('npm-cli.js') ? running : bundled, ...args]];
}

/** nx without a daemon, a process for each plugin, a terminal interface, questions or a network. */
export function quietNx(environment) {
  return {
    ...environment,
    NX_DAEMON: 'false',
    NX_ISOLATE_PLUGINS: 'false',
    NX_TUI: 'false',
    NX_NO_CLOUD: 'true',
    NX_INTERACTIVE: 'false',
    npm_config_yes: 'false',
  };
}

/** Whether the package of a program is installed. */
export function isInstalled(name) {
  return existsSync(manifestOf(name));
}

/** The script behind a program of an installed package, which the functions above run with Node. */
export function bin(name) {
  const manifest = manifestOf(name);
  return join(dirname(manifest), JSON.parse(readFileSync(manifest, 'utf8')).bin[name]);
}

function manifestOf(name) {
  return join(modules, packageOf[name] ?? name, 'package.json');
}

/**
 * Node, packages and every package's build in place; `projects` limits the build to those and what they need.
 * @param {{ projects?: string[], quiet?: boolean }} options
 */
export function setUpAndBuild({ projects = [], quiet = false } = {}) {
  setUp();
  if (quiet) process.stderr.write('Building ...\n');
  const only = projects.length > 0 ? ['-p', projects.join(',')] : [];
  run(bin('nx'), ['run-many', '-t', 'build', ...only, '--output-style=static'], { quiet });
}
