import { Argument, type Command, InvalidArgumentError } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { wholeNumber } from '../option-number.ts';

const id = wholeNumber(1, Number.MAX_SAFE_INTEGER);

const schedulerHelp = `
Schedulers even out leaders and replicas over the stores. There are
balance-leader, balance-region, hot-region, reject-leader and performance-leader
from the start; evict-leader STORE, grant-leader STORE, scatter-range,
shuffle-leader and shuffle-region are added when they are needed.

Examples:
  flotilla scheduler explain balance-region
  flotilla scheduler add evict-leader 3
  flotilla scheduler members
  flotilla scheduler set regionScheduleLimit=16 storeLimitPerMin=30
  flotilla scheduler set locationLabels=zone,host --dry-run`;

/** Adds `scheduler …` and `operator …`, and to `region` and `store` what belongs to placement. */
export function addSchedulingCommands(program: Command, run: Run): void {
  const scheduler = program
    .command('scheduler')
    .description('manage the balancing of the cluster and its settings')
    .addHelpText('after', schedulerHelp);
  addSchedulers(scheduler, run);
  addMembers(scheduler, run);
  addSettings(scheduler, run);
  addOperators(program, run);
  const region = program.commands.find((command) => command.name() === 'region');
  region
    ?.command('explain')
    .description('why a region is where it is: what was done last, what was considered, and why nothing is done')
    .addArgument(new Argument('<region>', 'region id').argParser(id))
    .action(runs(run, async () => (await import('./scheduler-commands.ts')).explainRegion, 'region'));
  const store = program.commands.find((command) => command.name() === 'store');
  store
    ?.command('set')
    .description('set the labels and weights of a store')
    .addArgument(new Argument('<store>', 'store id').argParser(id))
    .option(
      '--label <key=value...>',
      "labels, such as zone=north, which win over the node's own; an empty value takes one back",
      labels,
    )
    .option('--leader-weight <weight>', 'leaders it should have, compared with a store of weight 1', weight)
    .option('--region-weight <weight>', 'replicas it should have, compared with a store of weight 1', weight)
    .option('--namespace <name>', 'only regions of this namespace get replicas there')
    .action(runs(run, async () => (await import('./store-set.ts')).changeStore, 'store'));
}

function addSchedulers(scheduler: Command, run: Run): void {
  scheduler
    .command('list')
    .description('every scheduler, and what it did last')
    .action(runs(run, async () => (await import('./scheduler-commands.ts')).schedulerList));
  const changes = [
    ['add', 'add a scheduler'],
    ['remove', 'remove a scheduler; what it has begun goes on'],
    ['pause', 'stop a scheduler until it is resumed, also over a restart'],
    ['resume', 'let a paused scheduler go on'],
  ] as const;
  for (const [change, description] of changes) {
    withScheduler(scheduler.command(change))
      .description(description)
      .option('--start <key>', 'scatter-range: first key of the range')
      .option('--end <key>', 'scatter-range: first key after the range')
      .option('--hex', 'keys are written in hexadecimal')
      .option('--base64', 'keys are written in base64')
      .action(
        runs(run, async () => (await import('./scheduler-commands.ts')).changeScheduler(change), 'type', 'store'),
      );
  }
  withScheduler(scheduler.command('explain'))
    .description('show the last actions and the present decisions of a scheduler')
    .action(runs(run, async () => (await import('./scheduler-commands.ts')).explainScheduler, 'type', 'store'));
}

function addMembers(scheduler: Command, run: Run): void {
  const members = scheduler
    .command('members')
    .description('list the members of the scheduler with their roles and states')
    .action(runs(run, async () => (await import('./member-commands.ts')).memberList));
  members
    .command('remove')
    .description('remove a member permanently, such as one on a lost machine; another node replaces it')
    .addArgument(new Argument('<member>', 'member id').argParser(id))
    .action(runs(run, async () => (await import('./member-commands.ts')).removeMember, 'member'));
}

function addSettings(scheduler: Command, run: Run): void {
  scheduler
    .command('settings')
    .description('every setting of placement: its value, its default and what it is for')
    .action(runs(run, async () => (await import('./setting-commands.ts')).settingList));
  scheduler
    .command('set')
    .description('change settings while the cluster runs; they are kept')
    .argument('<name=value...>', 'settings by name, as in maxReplicas=5')
    .option('--dry-run', 'change nothing, and show the moves that the change would bring')
    .action(runs(run, async () => (await import('./setting-commands.ts')).changeSettings, 'settings'));
}

function addOperators(program: Command, run: Run): void {
  const operator = program.command('operator').description('show and end changes of regions that are under way');
  operator
    .command('list')
    .description('list running operators, and with --all those that ended recently')
    .option('--all', 'also the operators that have ended')
    .action(runs(run, async () => (await import('./operator-commands.ts')).operatorList));
  operator
    .command('cancel')
    .description('end an operator; what it has done stays done')
    .addArgument(new Argument('<operator>', 'operator id').argParser(id))
    .action(runs(run, async () => (await import('./operator-commands.ts')).operatorCancel, 'operator'));
}

function withScheduler(command: Command): Command {
  return command
    .argument('<type>', 'such as balance-leader')
    .addArgument(new Argument('[store]', 'evict-leader and grant-leader: store id').argParser(id));
}

function labels(text: string, earlier: readonly string[] = []): readonly string[] {
  if (!/^[^=]+=/.test(text)) throw new InvalidArgumentError('Expected key=value.');
  return [...earlier, text];
}

function weight(text: string): number {
  const value = Number(text);
  if (!(value >= 0.001 && value <= 1000)) throw new InvalidArgumentError('Expected a number from 0.001 to 1000.');
  return value;
}
