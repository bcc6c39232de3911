import type { Command } from 'commander';
import type { Command as Runnable } from './command-context.ts';
import type { Run } from './region/region-program.ts';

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
