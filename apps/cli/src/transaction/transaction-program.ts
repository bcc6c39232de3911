import { type Command, InvalidArgumentError } from 'commander';
import { type Run, runs } from '../command-action.ts';

const commands = () => import('./transaction-commands.ts');

/** Adds `transaction …`. */
export function addTransactionCommands(program: Command, run: Run): void {
  const transaction = program.command('transaction').description('show who holds locks, and end a transaction');
  transaction
    .command('list')
    .description('the transactions that hold locks or claims, with age, client, keys, and who waits for them')
    .action(runs(run, async () => (await commands()).transactionList));
  transaction
    .command('abort')
    .description('roll a transaction back and free its keys; one that has committed stays whole')
    .argument('<id>', 'as `transaction list` shows it', transactionId)
    .action(runs(run, async () => (await commands()).transactionAbort, 'id'));
}

function transactionId(text: string): string {
  if (/^[1-9]\d{0,18}$/.test(text)) return text;
  throw new InvalidArgumentError('Expected the number that flotilla transaction list shows.');
}
