// Types commands of the manual into a shell, with the manual's hosts, ports and directories moved to this machine.
import { findFreeBase, waitUntil } from '@flotilla/test-harness';
import { expect } from 'vitest';
import { openShell, type PageShell, patternOf } from '../../src/page-shell.ts';
import type { ShownCommand } from './shown-commands.ts';

/** How the commands of a step are typed, and what they must do. Unless told otherwise, each exits with 0. */
export interface Typing {
  /** Replaces parts of a command, such as placeholders. */
  readonly fill?: Readonly<Record<string, string>>;
  /** What the output matches; `'as shown'` is the output on the page. */
  readonly prints?: RegExp | 'as shown';
  /** A reader repeats the command until the cluster has come so far. */
  readonly isRepeated?: boolean;
  /** The command keeps running, and has started once it has printed this. Its output is in `server.log` until the next one starts. */
  readonly serves?: RegExp;
}

/** Commands of a page: those that begin with `start` and that no earlier step has taken. `only` limits their number. */
export interface PageStep extends Typing {
  readonly page: string;
  readonly start: string;
  readonly only?: number;
}

/** A command of the test's own, which prepares or checks something. */
export interface OwnStep extends Typing {
  readonly own: string;
}

/** Commands that share a shell and a cluster. */
export interface Session {
  readonly name: string;
  /** The session is skipped where one of these programs is not installed. */
  readonly needs: readonly string[];
  readonly steps: readonly (PageStep | OwnStep)[];
}

/** A command with the way to type it. */
export type PlannedCommand = Typing & Pick<ShownCommand, 'page' | 'text' | 'output'>;

/** The manual's ports. Each gets the offset of its position from a free base. */
const ports = [
  ...Array.from({ length: 42 }, (_, at) => 7400 + at),
  2379,
  2380,
  2381,
  2382,
  2383,
  2384,
  2385,
  7171,
  7172,
  7173,
];

/** Linux has all of 127.0.0.0/8 on loopback, so each machine of the manual gets an address of its own. */
function localised(command: string, base: number): string {
  return command
    .replace(/\b0\.0\.0\.0\b/g, 'db1')
    .replace(/(?<![\w-])db(\d)\b/g, '127.0.0.1$1')
    .replace(/\b10\.0\.0\.(\d)\b/g, '127.0.0.2$1')
    .replace(/(?<=:|--base-port )\d{4}\b/g, (port) =>
      ports.includes(+port) ? String(base + ports.indexOf(+port)) : port,
    )
    .replace(/(?<=[ =])\/(etc|var)\//g, '$PWD/$1/');
}

/** Why a command must not be typed as it is: it could reach another machine, or change this one. */
export function obstacleOf(text: string): string | undefined {
  const command = localised(text, 0);
  const [program] = /\b(ssh|sudo|systemctl|docker|kube(ctl|adm)|npm|go)(?= )/.exec(command) ?? [];
  if (program !== undefined) return `it needs ${program}`;
  const [address] = /(?<![\w.$-])(?!127\.)[\w.-]+:\d+\b(?![.}])/.exec(command) ?? [];
  if (address !== undefined) return `it names ${address}`;
  const [placeholder] = /…|<[a-z][a-z ]*>/.exec(command) ?? [];
  return placeholder && `it has the placeholder ${placeholder}`;
}

/** Programs get their default addresses from here, so that they stay on the ports of the session. */
function scriptsOf(base: number): Record<string, string> {
  const scripts = {
    npx: 'exec "$@"',
    flotilla: `: "\${FLOTILLA_SCHEDULER:=127.0.0.1:7400}"
      export FLOTILLA_SCHEDULER FLOTILLA_REGISTRY=127.0.0.1:7171
      [ "$1" != playground ] || set -- "$@" --base-port 7400
      exec "$REAL" "$@"`,
    'flotilla-node': `export FLOTILLA_LISTEN=127.0.0.1:7410 FLOTILLA_HTTP=127.0.0.1:7411
      case "$*" in *--join*) ;; *) export FLOTILLA_SCHEDULER_LISTEN=127.0.0.1:7400 ;; esac
      exec "$REAL" "$@"`,
    etcdctl: `case "$*" in *--endpoints*) ;; *) export ETCDCTL_ENDPOINTS="\${ENDPOINT:-127.0.0.1:2379}" ;; esac
      export ETCDCTL_COMMAND_TIMEOUT=60s ETCDCTL_DIAL_TIMEOUT=60s
      exec "$REAL" "$@"`,
  };
  return Object.fromEntries(Object.entries(scripts).map(([name, script]) => [name, localised(script, base)]));
}

const functions = `
  stop() { local all=$(jobs -pr); [ -z "$all" ] || kill $all; wait; }
  pick() { node -p "const it = JSON.parse(require('node:fs').readFileSync(0)); String($1)"; }`;

/** Types the commands one after the other. `stop` ends the servers, and `pick EXPRESSION` reads JSON as `it`. */
export async function runSession(commands: readonly PlannedCommand[]): Promise<void> {
  const base = await findFreeBase([...ports.keys()]);
  const shell = await openShell(scriptsOf(base));
  await shell(functions);
  for (const command of commands) {
    const { isRepeated, output, page, prints, serves, text } = command;
    const typed = localised(text, base);
    const name = `${page}: ${text}`;
    const pattern = prints === 'as shown' ? patternOf(output) : (prints ?? /^/);
    const check = async (): Promise<void> => {
      const result = await shell(typed);
      expect(result.code, `the exit code of ${name}\n${result.output}`).toBe(0);
      expect(result.output, name).toMatch(pattern);
    };
    if (serves !== undefined) await serve(shell, name, typed, serves);
    else if (isRepeated === true)
      await expect.poll(() => check().then(() => true), { timeout: 120_000, interval: 500 }).toBe(true);
    else await check();
  }
  // A playground's nodes have process groups of their own.
  await shell('stop');
}

async function serve(shell: PageShell, name: string, typed: string, started: RegExp): Promise<void> {
  await shell(`rm -f server.log; touch server.log; ${typed} &>>server.log &`);
  const look = async () => {
    const state = await shell('cat server.log; kill -0 $!');
    return (state.code !== 0 || started.test(state.output)) && state;
  };
  const { code, output } = await waitUntil(`the start of ${name}`, look, 180_000);
  expect(code, `${name} has ended\n${output}`).toBe(0);
}
