import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { metadataOption } from '../metadata-option.ts';
import { wholeNumber } from '../option-number.ts';

/** Adds `lock`, `elect`, `service …` and `config …`. */
export function addCoordinationCommands(program: Command, run: Run): void {
  addLock(program, run);
  addElect(program, run);
  addService(program, run);
  addConfig(program, run);
}

const milliseconds = wholeNumber(1, 86_400_000);

function addLock(program: Command, run: Run): void {
  program
    .command('lock')
    .description('run a command while a lock is held; end it when the lock is lost')
    .argument('<name>', 'the lock')
    .argument('<command...>', 'after --: the command and its arguments')
    .addOption(ttlOption())
    .option('--wait-ms <ms>', 'how long to wait for the lock; default: no limit', wholeNumber(0, 86_400_000))
    .option(
      '--kill-after-ms <ms>',
      'how long the command may take to end when the lock is lost',
      wholeNumber(0, 3_600_000),
      5_000,
    )
    .addHelpText('after', lockHelp)
    .action(runs(run, async () => (await import('./lock.ts')).lock, 'name', 'command'));
}

const lockHelp = `
The command finds FLOTILLA_LOCK_KEY and FLOTILLA_FENCING_TOKEN in its
environment: a number that rises with each holder, for stores that can refuse an
older one. Signals are passed on to it. When the lock is lost, its processes get
SIGTERM, and SIGKILL --kill-after-ms later. Exit code: the command's; 76 when
the lock was lost; 73 when it was not free in --wait-ms.

Example:
  flotilla lock nightly --wait-ms 0 -- ./backup.sh --full`;

function addElect(program: Command, run: Run): void {
  program
    .command('elect')
    .description('campaign in an election and stay leader until Ctrl-C, or with --listen print the leader')
    .argument('<name>', 'name of the election')
    .argument('[value]', 'the value that the leader announces')
    .option('--listen', 'print the value of each holder, until Ctrl-C')
    .addOption(ttlOption())
    .action(runs(run, async () => (await import('./elect.ts')).elect, 'name', 'value'));
}

function addService(program: Command, run: Run): void {
  const service = program.command('service').description('register instances of services, list them, watch them');
  service
    .command('register')
    .description('register an instance and keep it registered until Ctrl-C')
    .argument('<name>', 'the service')
    .argument('<instance>', 'the instance')
    .argument('<address>', 'host:port')
    .addOption(metadataOption('kept with the instance; may be given several times'))
    .addOption(ttlOption())
    .action(
      runs(run, async () => (await import('./service-commands.ts')).serviceRegister, 'name', 'instance', 'address'),
    );
  const looks = [
    ['list', 'print the instances of a service', 'serviceList'],
    ['watch', 'print the instances at each change, until Ctrl-C', 'serviceWatch'],
  ] as const;
  for (const [name, description, runnable] of looks) {
    service
      .command(name)
      .description(description)
      .argument('<name>', 'the service')
      .option('--all', 'also instances that are unhealthy, in maintenance or draining')
      .action(runs(run, async () => (await import('./service-commands.ts'))[runnable], 'name'));
  }
}

function addConfig(program: Command, run: Run): void {
  const config = program.command('config').description('read, write and watch configuration, with versions');
  config
    .command('get')
    .description('print a value as it is stored; exits with 1 when there is none')
    .argument('<key>')
    .option('--at <version>', 'the value of an earlier version', version)
    .action(runs(run, async () => (await import('./config-commands.ts')).configGet, 'key'));
  withNote(config.command('set'))
    .description('set a value, and print its version')
    .argument('<key>')
    .argument('<value>', '- reads it from standard input')
    .action(runs(run, async () => (await import('./config-commands.ts')).configSet, 'key', 'value'));
  withNote(config.command('delete'))
    .description('delete a value; its history stays; exits with 1 when there is none')
    .argument('<key>')
    .action(runs(run, async () => (await import('./config-commands.ts')).configDelete, 'key'));
  config
    .command('list')
    .description('print keys, versions and values as tab-separated values')
    .argument('[prefix]', 'only keys with this prefix', '')
    .action(runs(run, async () => (await import('./config-commands.ts')).configList, 'prefix'));
  addHistory(config, run);
  config
    .command('watch')
    .description('print each change in a line, until Ctrl-C: type, key, version, value')
    .argument('<key>')
    .option('--prefix', 'all keys that begin with <key>')
    .option('--initial', 'print the present values first')
    .option('--from <version>', 'changes of this version and later ones', version)
    .action(runs(run, async () => (await import('./config-commands.ts')).configWatch, 'key'));
}

function addHistory(config: Command, run: Run): void {
  config
    .command('history')
    .description('show the latest versions of a key, deleted or not, the oldest first')
    .argument('<key>')
    .option('--limit <versions>', 'maximum number of versions', wholeNumber(1, 1_000_000), 20)
    .action(runs(run, async () => (await import('./config-commands.ts')).configHistory, 'key'));
  config
    .command('diff')
    .description('show what changed from one version to another')
    .argument('<key>')
    .argument('<from>', 'version', version)
    .argument('<to>', 'version', version)
    .action(runs(run, async () => (await import('./config-commands.ts')).configDiff, 'key', 'from', 'to'));
  withNote(config.command('rollback'))
    .description('set the value of an earlier version again, as a new version that says so')
    .argument('<key>')
    .argument('<version>', 'the version to go back to', version)
    .action(runs(run, async () => (await import('./config-commands.ts')).configRollback, 'key', 'version'));
}

function withNote(command: Command): Command {
  return command
    .option('--if-version <version>', 'only if this version is there; 0: only if there is none', version)
    .addOption(new Option('--author <name>', 'kept in the history').env('FLOTILLA_AUTHOR'))
    .option('--comment <text>', 'kept in the history');
}

function ttlOption(): Option {
  return new Option('--ttl-ms <ms>', 'time to live of the lease after this process has died').argParser(milliseconds);
}

function version(text: string): bigint {
  if (!/^\d{1,19}$/.test(text)) throw new InvalidArgumentError('Expected a version: a whole number.');
  return BigInt(text);
}
