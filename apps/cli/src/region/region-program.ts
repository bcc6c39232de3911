import { Argument, type Command, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { wholeNumber } from '../option-number.ts';

const id = wholeNumber(1, Number.MAX_SAFE_INTEGER);

/** Adds `region …`: looks at regions and orders changes of them. */
export function addRegionCommands(program: Command, run: Run): void {
  const region = program
    .command('region')
    .description('show regions, split them, move their leaders and replicas, compare replicas')
    .addHelpText('after', regionHelp);
  addLooks(region, run);
  addSplit(region, run);
  addMoves(region, run);
  region
    .command('cancel')
    .description('end the operator that is under way for a region; what it has done stays done')
    .addArgument(regionArgument())
    .action(runs(run, async () => (await import('./region-order.ts')).cancelOperator, 'region'));
}

/** Adds `store …`: looks at stores, and takes them out of the cluster. */
export function addStoreCommands(program: Command, run: Run): void {
  const store = program
    .command('store')
    .description('show stores as the scheduler knows them, and take them out of the cluster');
  store
    .command('list')
    .description('every store: state, regions, disk, snapshots')
    .option('--watch', 'refresh every second until Ctrl-C')
    .action(runs(run, async () => (await import('./store-list.ts')).storeList));
  store
    .command('show')
    .description('one store')
    .addArgument(storeArgument('store', 'store id'))
    .option('--watch', 'refresh every second until Ctrl-C')
    .action(runs(run, async () => (await import('./store-list.ts')).storeList, 'store'));
  store
    .command('safe-to-stop')
    .description('tell whether the nodes of these stores can be stopped now, all at once; exits with 73 if not')
    .addArgument(
      new Argument('<stores...>', 'store ids, or the addresses of nodes as host:port').argParser(
        (text, before: readonly (number | string)[] = []) => [...before, /.:\d+$/.test(text) ? text : id(text)],
      ),
    )
    .option('--wait', 'wait until they can, and report what is in the way; Ctrl-C ends the waiting')
    .action(runs(run, async () => (await import('./safe-to-stop.ts')).safeToStop, 'stores'));
  store
    .command('remove')
    .description('remove a store permanently, running or lost, once its replicas are rebuilt on other stores')
    .addArgument(storeArgument('store', 'store id'))
    .option('--wait', 'report the progress until the store is removed; Ctrl-C ends only the waiting')
    .action(runs(run, async () => (await import('./store-change.ts')).removeStore, 'store'));
  store
    .command('restore')
    .description('cancel the removal of a store')
    .addArgument(storeArgument('store', 'store id'))
    .action(runs(run, async () => (await import('./store-change.ts')).restoreStore, 'store'));
}

const regionHelp = `
An order goes to the scheduler, which makes an operator of it: steps that it
asks the region's leader for until they are done. Without --wait the command
ends when the order is taken; with --wait it tells each step and ends with the
operator. Ctrl-C ends the waiting, not the operator. Exit code 73: the order is
impossible, or ended without being done.

Examples:
  flotilla region list --store 3
  flotilla region show --key apple
  flotilla region split 12 m t --wait
  flotilla region move-peer 12 1 4 --wait
  flotilla region hash --all`;

function addLooks(region: Command, run: Run): void {
  region
    .command('list')
    .description(
      'every region: keys, leader, replicas, size, operator; … marks a replica that lags, ! one that is down',
    )
    .addOption(new Option('--store <store>', 'only regions with a replica there').argParser(id))
    .option('--unsettled', 'only regions without a leader, with replicas that lag or are down, or in change')
    .option('--watch', 'refresh every second until Ctrl-C')
    .action(runs(run, async () => (await import('./region-list.ts')).regionList));
  withEncoding(region.command('show'))
    .description('one region: its replicas, size, flow, and what is being done to it')
    .addArgument(new Argument('[region]', 'region id').argParser(id))
    .option('--key <key>', 'the region that holds this key')
    .option('--watch', 'refresh every second until Ctrl-C')
    .action(runs(run, async () => (await import('./region-list.ts')).regionShow, 'region'));
  region
    .command('hash')
    .description('compare the replicas of a region, or of all, by a hash at one entry of the log')
    .addArgument(new Argument('[region]', 'region id').argParser(id))
    .option('--all', 'every region')
    .action(runs(run, async () => (await import('./region-hash.ts')).regionHash, 'region'));
}

function addSplit(region: Command, run: Run): void {
  withWait(withEncoding(region.command('split')))
    .description('split a region at keys, or in the middle of its data')
    .addArgument(regionArgument())
    .argument('[keys...]', 'first keys of the new regions; in the middle without any')
    .action(runs(run, async () => (await import('./region-order.ts')).splitRegion, 'region', 'keys'));
}

function addMoves(region: Command, run: Run): void {
  const moves = [
    ['transfer-leader', 'let the replica on a store lead', 'where the new leader is', 'transferLeader'],
    [
      'add-peer',
      'add a replica on a store: a learner that votes once it has caught up',
      'without a replica',
      'addPeer',
    ],
    [
      'remove-peer',
      'remove the replica on a store; if it leads, another one does first',
      'with a replica',
      'removePeer',
    ],
  ] as const;
  for (const [name, description, what, runnable] of moves) {
    withWait(region.command(name))
      .description(description)
      .addArgument(regionArgument())
      .addArgument(storeArgument('store', `id of the store ${what}`))
      .action(runs(run, async () => (await import('./region-order.ts'))[runnable], 'region', 'store'));
  }
  withWait(region.command('move-peer'))
    .description('move a replica from one store to another: the new one is there before the old one goes')
    .addArgument(regionArgument())
    .addArgument(storeArgument('from', 'id of the store with the replica'))
    .addArgument(storeArgument('to', 'id of the store that gets it'))
    .action(runs(run, async () => (await import('./region-order.ts')).movePeer, 'region', 'from', 'to'));
}

function withWait(command: Command): Command {
  return command.option('--wait', 'print each step, and wait until the operator has ended');
}

function withEncoding(command: Command): Command {
  return command.option('--hex', 'keys are written in hexadecimal').option('--base64', 'keys are written in base64');
}

function regionArgument(): Argument {
  return new Argument('<region>', 'region id').argParser(id);
}

function storeArgument(name: string, description: string): Argument {
  return new Argument(`<${name}>`, description).argParser(id);
}
