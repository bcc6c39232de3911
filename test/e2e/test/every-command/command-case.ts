import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished } from 'vitest';
import { programs } from '../../src/programs.ts';
import { type TerminalOptions, TerminalProcess, terminalColumns } from '../../src/terminal-process.ts';

export const ctrlC = '\x03';
export const ctrlD = '\x04';

/** The cases of commands, by the words that name each command. */
export type CommandCases<World> = Readonly<Record<string, (command: CommandUnderTest, world: World) => Promise<void>>>;

/** Arguments as a list, or in one text with spaces between them. */
type Arguments = string | readonly string[];

/** One command of the installed `flotilla`, which a case runs on a terminal. */
export class CommandUnderTest {
  /** How often the command was started on a terminal. */
  runs = 0;
  readonly #words: readonly string[];
  readonly #options: TerminalOptions;
  readonly #flags: readonly string[];

  /** @param flags Options for every command line of the case. */
  constructor(name: string, options: TerminalOptions, flags: readonly string[] = []) {
    this.#words = listOf(name);
    this.#options = options;
    this.#flags = flags;
  }

  /** Runs the command, and checks its exit code and its screen. Returns the screen's text. */
  run(args: Arguments, shows: RegExp, code = 0): Promise<string> {
    return this.expectEnd(this.start(args), shows, code);
  }

  /** Runs a command that goes on until Ctrl-C, and presses that once the screen matches. */
  async interrupt(args: Arguments, shows: RegExp): Promise<string> {
    return this.interruptAt(this.start(args), shows);
  }

  async interruptAt(terminal: TerminalProcess, shows: RegExp, code = 130): Promise<string> {
    await terminal.shown(shows);
    terminal.type(ctrlC);
    return this.expectEnd(terminal, shows, code);
  }

  start(args: Arguments): TerminalProcess {
    this.runs += 1;
    const line = [programs.flotilla, ...this.#flags, ...this.#words, ...listOf(args)];
    const terminal = new TerminalProcess(line, this.#options);
    onTestFinished(() => terminal.kill());
    return terminal;
  }

  async expectEnd(terminal: TerminalProcess, shows: RegExp, code = 0): Promise<string> {
    const actual = await terminal.ended;
    expect({ code: actual, text: terminal.text }).toEqual({ code, text: expect.stringMatching(shows) });
    expectCleanScreen(terminal);
    return terminal.text;
  }

  /** Runs another command through pipes, to prepare a case or to see its effect. Returns the output. */
  async other(args: Arguments): Promise<string> {
    const { code, errors, output } = await this.startOther(args).ended;
    expect({ args, code }, errors).toEqual({ args, code: 0 });
    return output.toString();
  }

  /** Starts another command through pipes, which ends with the test at the latest. */
  startOther(args: Arguments): ProcessUnderTest {
    const line = [programs.flotilla, ...this.#flags, ...listOf(args)];
    const child = new ProcessUnderTest('flotilla', line, { environment: this.#options.environment });
    onTestFinished(async () => void (await child.stop()));
    return child;
  }
}

function listOf(args: Arguments): readonly string[] {
  return typeof args === 'string' ? args.split(' ').filter((word) => word !== '') : args;
}

/** What follows the escape character in the sequences that the command may send: a style, and erasing the line or the screen. */
const knownSequence = /^\[(\d{1,2}m|1G|2K|2J|1;1H)/;

/** The sentences below the tables of `status` that tell of trouble, such as a node that was slow. The terminal may break them. */
const troubleReport = /^(tolerates no loss|WARNING|NOTE): /;

/** Checks what holds for every command: no stack trace, no unknown or filtered escape sequence, and tables that fit and are aligned. */
function expectCleanScreen({ received, text }: TerminalProcess): void {
  expect(text).not.toMatch(/^\s+at .*:\d+|\ufffd|\[object |\bundefined\b|\bNaN\b|\(node:\d+\)/m);
  const sequences = received.split('\u001b').slice(1);
  expect(sequences.filter((rest) => !knownSequence.test(rest))).toEqual([]);
  for (const [box] of text.matchAll(/^┌[^┘]*┘/gm)) {
    expect([...new Set(box.split('\n').map(({ length }) => length))], box).toHaveLength(1);
  }
  if (!/^[├─]─+[─┼┤]*$/m.test(text)) return;
  expect(received).toContain('\u001b[1m');
  expect(tooWide(text).filter((line) => !troubleReport.test(line))).toEqual([]);
}

/** The lines that the terminal would break. Cases keep to characters that are one column wide. */
export function tooWide(text: string): string[] {
  return text.split('\n').filter(({ length }) => length > terminalColumns);
}

/** Matches a line of a table that has these cells in a row, each given as a pattern, whether or not the table has a box. */
export function row(...cells: readonly (string | number)[]): RegExp {
  return new RegExp(`(?:^|[│ ] )${cells.join(' [ │]+')}(?: |$)`, 'm');
}
