import type { Command } from 'commander';
import { type Run, runs } from '../command-action.ts';

const shellHelp = `
The prompt has db, deleteEntry, path, and the operators gt, gte, lt, lte, oneOf,
startsWith, has, not, anyOf and allOf. A promise is awaited before it is
printed. From a pipe, each statement waits for the one before, and the exit
code is 73 if one threw.`;

/** Adds `shell`. */
export function addShell(program: Command, run: Run): void {
  program
    .command('shell')
    .description("run Node's REPL with db, the database of a cluster or a directory")
    .addHelpText('after', shellHelp)
    .action(runs(run, async () => (await import('./shell.ts')).shell));
}
