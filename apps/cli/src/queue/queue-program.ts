import { type Command, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { wholeNumber } from '../option-number.ts';

const commands = () => import('./queue-commands.ts');

/** Adds `queue …`. */
export function addQueueCommands(program: Command, run: Run): void {
  const queue = program
    .command('queue')
    .description('show the jobs and schedules of queues, and deal with failed jobs');
  queue
    .command('list')
    .description('count the waiting, delayed, active and failed jobs of each queue')
    .argument('[queue]', 'only this queue')
    .action(runs(run, async () => (await commands()).queueList, 'name'));
  queue
    .command('jobs')
    .description('the jobs of a queue with state, attempts and last error; --json adds values, stacks and causes')
    .argument('<queue>', 'the name of the queue')
    .addOption(
      new Option('--state <state>', 'only the jobs in this state').choices(['waiting', 'delayed', 'active', 'failed']),
    )
    .option('--limit <count>', 'the most jobs; all unless given', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .action(runs(run, async () => (await commands()).queueJobs, 'name'));
  queue
    .command('show')
    .description('one job with its value, and its last error with stack and causes')
    .argument('<queue>', 'the name of the queue')
    .argument('<id>', "the job's id")
    .action(runs(run, async () => (await commands()).queueShow, 'name', 'id'));
  queue
    .command('schedules')
    .description('the schedules of each queue, with their next and last times; --json adds their values')
    .argument('[queue]', 'only this queue')
    .action(runs(run, async () => (await commands()).queueSchedules, 'name'));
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
    .description('the jobs that have failed for good; --json adds values, stacks and causes')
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
