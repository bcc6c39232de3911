import type { Command } from 'commander';
import { type Run, runs } from '../command-action.ts';

const commands = () => import('./machine-commands.ts');
const inputHelp = 'a value as JavaScript or JSON writes it, such as "{ side: \'buy\' }"; a string needs its quotes';

/** Adds `machine …`. */
export function addMachineCommands(program: Command, run: Run): void {
  const machine = program.command('machine').description('call the state machines that the nodes run');
  const ofInstance = (name: string, description: string): Command =>
    machine
      .command(name)
      .description(description)
      .argument('<machine>', 'the name of the machine')
      .argument('<id>', 'the id of the instance');
  ofInstance('call', 'run a command, and print its result')
    .argument('<command>', 'the name of the command')
    .argument('[input]', inputHelp)
    .action(runs(run, async () => (await commands()).machineCall, 'machine', 'id', 'name', 'input'));
  ofInstance('query', 'print the result of a query')
    .argument('<query>', 'the name of the query')
    .argument('[input]', inputHelp)
    .action(runs(run, async () => (await commands()).machineQuery, 'machine', 'id', 'name', 'input'));
  ofInstance('watch', 'print the result of a query, and then each changed one, until Ctrl-C')
    .argument('<query>', 'the name of the query')
    .argument('[input]', inputHelp)
    .action(runs(run, async () => (await commands()).machineWatch, 'machine', 'id', 'name', 'input'));
  ofInstance('delete', 'remove the state of an instance').action(
    runs(run, async () => (await commands()).machineDelete, 'machine', 'id'),
  );
}
