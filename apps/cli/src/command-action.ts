import type { Command } from 'commander';
import type { Command as Runnable } from './command-context.ts';

/**
 * Runs what a command line asks for. The module of a command is loaded when the command is run: each costs time to load, and a command
 * line needs one of them.
 */
export type Run = <Arguments>(
  command: Command,
  load: () => Promise<Runnable<Arguments>>,
  own: Arguments,
) => Promise<void>;

/**
 * The handler for commander's `action`. The command that `load` gives is run with its options, those of its group such as `discovery`,
 * and its arguments under `names`, in the order of the command line.
 */
export function runs<Arguments>(
  run: Run,
  load: () => Promise<Runnable<Arguments>>,
  ...names: readonly (keyof NoInfer<Arguments>)[]
): (this: Command) => Promise<void> {
  return function () {
    const groupOptions = this.parent?.parent ? this.parent.opts() : {};
    const named = Object.fromEntries(names.map((name, position) => [name, this.processedArgs[position]]));
    return run(this, load, { ...groupOptions, ...this.opts(), ...named } as Arguments);
  };
}
