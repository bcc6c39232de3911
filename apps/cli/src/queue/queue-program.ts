import type { Command } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { wholeNumber } from '../option-number.ts';

const commands = () => import('./queue-commands.ts');

/** Adds `queue …`. */
export function addQueueCommands(program: Command, run: Run): void {
  const queue = program.command('queue').description('count the jobs of queues, and deal with failed ones');
  queue
    .command('list')
    .description('the waiting, delayed, active and failed jobs of each queue')
    .argument('[queue]', 'only this queue')
    .action(runs(run, async () => (await commands()).queueList, 'name'));
  queue
    .command('add')
    .description('add a job, and print its id')
    .argument('<queue>', 'the name of the queue')
    .argument('<value>', "the job's value, as JSON")
    .option('--id <id>', 'add nothing if the queue has or remembers this id')
    .option('--delay-ms <ms>', 'run the job no earlier than this', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .action(runs(run, async () => (await commands()).queueAdd, 'name', 'value'));
  queue
    .command('failed')
    .description('the jobs that have used up their attempts; --json adds their values')
    .argument('<queue>', 'the name of the queue')
    .action(runs(run, async () => (await commands()).queueFailed, 'name'));
  queue
    .command('retry')
    .description('return a failed job to its queue')
    .argument('<queue>', 'the name of the queue')
    .argument('<id>', "the job's id")
    .action(runs(run, async () => (await commands()).queueRetry, 'name', 'id'));
  queue
    .command('remove')
    .description('remove a waiting, delayed or failed job')
    .argument('<queue>', 'the name of the queue')
    .argument('<id>', "the job's id")
    .action(runs(run, async () => (await commands()).queueRemove, 'name', 'id'));
}
