import { userNamePattern } from '@flotilla/security';
import { Argument, Command, InvalidArgumentError, Option } from 'commander';
import { addAccountCommands } from './account/account-program.ts';
import { addArchiveCommands, keyFileOption } from './archive/archive-program.ts';
import { addCertificateCommands } from './certificate/certificate-program.ts';
import { collectionName, inOption } from './collection/collection-option.ts';
import { addCollectionCommands } from './collection/collection-program.ts';
import { forceOption, keysOption, typedOption, valuesOption } from './collection/entry-options.ts';
import { addIndexCommands } from './collection/index-program.ts';
import { addQueryCommands, withListing, withSelection } from './collection/query/query-program.ts';
import type { CompletionArguments } from './command/completion.ts';
import { type Run, runs } from './command-action.ts';
import type { CommandContext, GlobalOptions } from './command-context.ts';
import { withSuggestion } from './command-suggestion.ts';
import { addCoordinationCommands } from './coordination/coordination-program.ts';
import { addDirectoryOption, directoryOption, withDirectoriesLast } from './directory-option.ts';
import { addDiscoveryCommands } from './discovery/discovery-program.ts';
import { withEncoding } from './encoding-options.ts';
import { exitCode } from './exit-code.ts';
import { addMachineCommands } from './machine/machine-program.ts';
import { wholeNumber } from './option-number.ts';
import { atOption } from './option-time.ts';
import { addQueueCommands } from './queue/queue-program.ts';
import { addRegionCommands, addStoreCommands } from './region/region-program.ts';
import { addSchedulingCommands } from './scheduling/scheduling-program.ts';
import { addShell } from './shell/shell-program.ts';
import type { Terminal } from './terminal.ts';
import { addTransactionCommands } from './transaction/transaction-program.ts';

/** How the program reaches the world beyond its arguments. */
export interface ProgramWorld {
  readonly terminal: Terminal;
  readonly version: string;
  contextOf(options: GlobalOptions): CommandContext;
}

/** Runs the command line `args` (without program names) to its exit code; rejects with what the command failed with. */
export async function runProgram(args: readonly string[], world: ProgramWorld): Promise<number> {
  let code: number = exitCode.ok;
  const program = createProgram(world, async (command, load, own) => {
    const runnable = await load();
    code = await runnable(world.contextOf(command.optsWithGlobals<GlobalOptions>()), own);
  });
  await program.parseAsync(withDirectoriesLast(program, args), { from: 'user' });
  return code;
}

/** Every command with its arguments and options. The manual's reference is generated from this tree. */
export function createProgram(world: ProgramWorld, run: Run): Command {
  const program = baseProgram(world);
  program.commandsGroup('Commands for keys:');
  addDataCommands(program, run);
  addQueryCommands(program, run);
  addTransaction(program, run);
  addLoad(program, run);
  addExport(program, run);
  addCollectionCommands(program, run);
  addIndexCommands(program, run);
  addQueueCommands(program, run);
  addMachineCommands(program, run);
  addTransactionCommands(program, run);
  addShell(program, run);
  program
    .command('purge')
    .description('remove erased data that are past their lifetime from the files of all replicas')
    .action(runs(run, async () => (await import('./command/purge.ts')).purge));
  addDirectoryOption(program.commands);
  program.commandsGroup('Commands for backups and recovery:');
  addArchiveCommands(program, run);
  addBackups(program, run);
  addCheck(program, run);
  program.commandsGroup('Commands for the cluster:');
  program
    .command('status')
    .description('show stores, regions, leaders, terms and log indexes, how many nodes can be lost, and what is wrong')
    .option('--check', 'end with 73 unless the cluster is well')
    .action(runs(run, async () => (await import('./command/status.ts')).status));
  addTop(program, run);
  addRegionCommands(program, run);
  addStoreCommands(program, run);
  addSchedulingCommands(program, run);
  program.commandsGroup('Commands for coordination and discovery:');
  const firstOfCoordination = program.commands.length;
  addCoordinationCommands(program, run);
  addDirectoryOption(program.commands.slice(firstOfCoordination));
  addDiscoveryCommands(program, run);
  program.commandsGroup('Commands for access control:');
  addAccountCommands(program, run);
  addCertificateCommands(program, run);
  program.commandsGroup('Other commands:');
  addConsole(program, run);
  addPlayground(program, run);
  program
    .command('completion')
    .description('print a script that completes commands and options in a shell')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish']))
    .action((shell: CompletionArguments['shell'], _options: unknown, command: Command) =>
      run(command, async () => (await import('./command/completion.ts')).completion, { shell, program }),
    );
  program.helpCommand(true);
  explainErrors(program, world.terminal);
  return program;
}

function baseProgram({ terminal, version }: ProgramWorld): Command {
  return new Command('flotilla')
    .description('Talks to a Flotilla cluster: reads and writes, loads files, shows status.')
    .version(version)
    .addOption(
      globalOption('--scheduler <host:port>', 'address of the scheduler or of a node; several are separated by commas')
        .default('127.0.0.1:7400')
        .argParser(addresses),
    )
    .addOption(globalOption('--certs <path>', 'directory of your certificates, for a cluster with TLS'))
    .addOption(
      globalOption(
        '--user <name>',
        'user name; asks for a password unless the directory of --certs has a certificate of this user',
      ).argParser(userName),
    )
    .addOption(globalOption('--user-password-file <path>', 'a file with the password of that user'))
    .addOption(
      globalOption(
        '--etcd <endpoints>',
        'use an etcd cluster for locks, services and configuration; comma-separated addresses',
      ).argParser(endpoints),
    )
    .addOption(globalOption('--etcd-user <name>', 'etcd user name; asks for the password'))
    .addOption(globalOption('--etcd-password-file <path>', 'a file with the password of that user'))
    .addOption(
      globalOption('--timeout-ms <ms>', 'timeout of each request').default(10_000).argParser(wholeNumber(1, 3_600_000)),
    )
    .addOption(new Option('--json', 'print results as JSON').default(false))
    .showHelpAfterError('(flotilla --help lists the commands)')
    .exitOverride()
    .configureHelp({ minWidthToWrap: 20 })
    .configureOutput({
      // A failure is told when the output is flushed at the end.
      writeOut: (text) => void terminal.write(text).catch(() => {}),
      writeErr: (text) => terminal.writeError(text),
    })
    .addHelpText('after', exitCodesHelp);
}

/** An option that the environment can give too: `--timeout-ms` as `FLOTILLA_TIMEOUT_MS`. */
function globalOption(flags: string, description: string): Option {
  const option = new Option(flags, description);
  return option.env(`FLOTILLA_${option.name().replaceAll('-', '_').toUpperCase()}`);
}

/** Gives the errors of a command and of its subcommands their colour and their hints. */
function explainErrors(command: Command, terminal: Terminal): void {
  command.configureOutput({
    outputError: (text, write) => {
      write(withSuggestion(command, text).replace(/^error:/, terminal.style('error', 'red', 'error:')));
      if (text.startsWith("error: unknown option '--data-dir")) write(directoryHint);
      else if (/^error: unknown option '[^']*'$/m.test(text)) write(dashHint);
    },
  });
  for (const subcommand of command.commands) explainErrors(subcommand, terminal);
}

const directoryHint =
  'The commands for keys, backups and coordination take a directory; this command needs a cluster.\n';
const dashHint = 'A key or value that begins with - must follow --: flotilla put -- mood -fine-\n';

const exitCodesHelp = `
Exit codes: 0 done · 1 key not found · 64 wrong usage ·
65 malformed, oversized or damaged data · 69 cluster unavailable ·
70 internal error · 72 port in use ·
73 order not done, version or lock in the way · 74 output not written ·
75 outcome of a write unknown · 76 lock lost ·
77 not permitted · 78 unsupported Node.js ·
130 interrupted; lock: otherwise those of its command`;

/** Adds the options of a command that writes raw keys or a collection. */
function writing(command: Command): Command {
  return withEncoding(command)
    .addOption(inOption())
    .addOption(keysOption())
    .addOption(valuesOption())
    .addOption(forceOption());
}

function addDataCommands(program: Command, run: Run): void {
  writing(program.command('put'))
    .description('write a value')
    .argument('<key>', 'key, at least one byte; in a collection of tuples like ["acme", 7]')
    .argument('<value>', 'value; - reads it from standard input')
    .option('--ttl-ms <ms>', 'with --in: let the key expire after this time', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .action(runs(run, async () => (await import('./command/put.ts')).put, 'key', 'value'));
  withEncoding(program.command('get'))
    .addOption(inOption())
    .addOption(keysOption())
    .addOption(typedOption())
    .addOption(atOption('read the collection as it was at this time', Date.now))
    .addOption(directoryOption())
    .description('print a value as it is stored; exits with 1 when there is none')
    .argument('<key>')
    .action(runs(run, async () => (await import('./command/get.ts')).get, 'key'));
  withEncoding(program.command('delete'))
    .addOption(inOption())
    .addOption(keysOption())
    .description('remove a key, or all keys with a prefix')
    .argument('[key]')
    .option('--prefix <text>', 'remove every key that begins with this text, or with these parts of a tuple')
    .option('--all', 'remove every raw key, or with --in every key of the collection')
    .action(runs(run, async () => (await import('./command/delete.ts')).deleteKeys, 'key'));
  withListing(withSelection(withEncoding(program.command('scan')).addOption(inOption())))
    .addOption(typedOption())
    .description('print pairs in key order, as tab-separated values or with --json as NDJSON')
    .argument('[start]', 'first key (included)')
    .argument('[end]', 'last key (excluded)')
    .option('--limit <pairs>', 'maximum number of pairs', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--reverse', 'in the opposite order; START stays the low bound')
    .option('--keys-only', 'print no values')
    .action(runs(run, async () => (await import('./command/scan.ts')).scan, 'start', 'end'));
}

const charsetHelp = 'encoding of the file, such as windows-1252; default: UTF-8, or as its byte order mark says';

function addTransaction(program: Command, run: Run): void {
  writing(program.command('txn'))
    .description('apply operations, one a line, all at once or none; transactional keys are separate from raw keys')
    .argument('[file]', 'put KEY VALUE, delete KEY, get KEY, expect KEY [VALUE]; standard input unless given', '-')
    .option('--charset <name>', charsetHelp)
    .action(runs(run, async () => (await import('./transaction/txn.ts')).txn, 'file'));
}

const loadFormats = ['csv', 'tsv', 'json', 'ndjson'] as const;

/** An option that is repeated makes a list with commas. */
function joined(text: string, earlier: string | undefined): string {
  return earlier === undefined ? text : `${earlier},${text}`;
}

function addLoad(program: Command, run: Run): void {
  writing(program.command('load'))
    .description('write the records of a file; run again after a stop, it goes on where it stopped')
    .addArgument(new Argument('<file>', 'CSV, TSV, JSON or NDJSON, as people save them; - reads standard input'))
    .addOption(
      new Option('--format <format>', 'default: detected from the file name and the first lines').choices(loadFormats),
    )
    .option(
      '--key <name>',
      'column or field that holds the keys; without a heading its number; a,b gives documents a tuple',
      joined,
    )
    .addOption(
      new Option('--generate-keys', 'with --in: store whole records, each under a new UUID').conflicts(['key', 'keys']),
    )
    .option('--value <name>', 'column or field that holds the values; other columns and fields are left out')
    .option(
      '--documents',
      'store whole records as JSON; the default with --in and --key, if they have more than a "value"',
    )
    .option('--types <list>', 'types of columns, such as zip:text,price:number; also boolean and json')
    .option('--null <list>', 'cells that stand for a missing value in a table of documents, such as NA,n/a', joined)
    .option('--decimal-comma', 'the numbers in a table of documents are written like 3,14')
    .option('--header', 'the first line of a table names its columns')
    .option('--no-header', 'the first line of a table is a record')
    .option('--separator <character>', 'the column separator of a table')
    .addOption(
      new Option('--quotes <what>', 'whether quotes around TSV fields are part of the value').choices([
        'keep',
        'remove',
      ]),
    )
    .addOption(
      new Option('--backslashes <what>', 'whether TSV has escapes, as scan and psql write them').choices([
        'keep',
        'escapes',
      ]),
    )
    .option('--json-values', 'store JSON values other than strings as JSON text')
    .option('--charset <name>', charsetHelp)
    .option('--skip-bad', 'skip malformed lines, and name each')
    .option('--restart', 'begin at the first line even if an earlier load stopped midway')
    .option('--concurrency <records>', 'number of records that are written concurrently', wholeNumber(1, 16_384), 4_096)
    .action(runs(run, async () => (await import('./command/load.ts')).load, 'file'));
}

function addExport(program: Command, run: Run): void {
  withSelection(program.command('export').addOption(inOption()))
    .addOption(typedOption().conflicts('key'))
    .description(
      'write pairs or documents to a file that load reads back, and that spreadsheets open without running anything in it',
    )
    .argument('<file>', 'CSV, TSV, JSON or NDJSON by its name; - writes to standard output')
    .addOption(new Option('--format <format>', 'default: detected from the file name, else csv').choices(loadFormats))
    .option('--key <name>', 'with --in: write documents, with their keys in this column or field')
    .option('--allow-empty', 'export an empty collection, or replace a file although there is no record')
    .action(runs(run, async () => (await import('./command/export.ts')).exportPairs, 'file'));
}

function addBackups(program: Command, run: Run): void {
  program
    .command('backup')
    .description('write everything that the cluster holds at one moment to a file')
    .argument('<file>', 'a file, which appears once it is whole; a pipe; or - for standard output')
    .addOption(directoryOption())
    .action(runs(run, async () => (await import('./command/backup.ts')).backup, 'file'));
  program
    .command('restore')
    .description('bring a backup or an archive into a new cluster, of any size; run again after a stop, it goes on')
    .argument(
      '<file>',
      'a file of `flotilla backup`, a pipe, - for standard input, or an archive: a directory or s3://bucket/prefix',
    )
    .option('--check', 'only read the source, and tell whether it is whole')
    .addOption(
      new Option('--trial', 'make a copy that never writes the archive of the database that it comes from').conflicts(
        'in',
      ),
    )
    .addOption(atOption('restore the data as they were at this time', Date.now))
    .addOption(keyFileOption())
    .addOption(
      directoryOption(
        'make this new directory for open(), instead of filling a cluster; with --in, use this existing one',
      ),
    )
    .addOption(inOption('restore only this collection, with its indexes, into a database in use').conflicts('check'))
    .option('--as <collection>', 'with --in: the name that the collection gets', collectionName)
    .addOption(new Option('--merge', 'with --in: add the entries that the collection lacks').conflicts('replace'))
    .option('--replace', 'with --in: overwrite the collection, and delete the entries that the source lacks')
    .action(runs(run, async () => (await import('./command/restore.ts')).restore, 'file'));
  program
    .command('recover')
    .description('make a working cluster from the nodes that are left after a majority was lost for good')
    .addOption(
      directoryOption('the directory of a stopped node; repeat it for each node that is left').makeOptionMandatory(),
    )
    .option('--max-replicas <count>', 'replicas of each region in the new cluster; by default as many as before')
    .option('--yes', 'do it; without this the command only says what it would do')
    .addHelpText('after', recoverHelp)
    .action(runs(run, async () => (await import('./recover/recover.ts')).recover));
}

const recoverHelp = `
Stop all nodes first. The first directory becomes a new cluster of one node,
with the newest data of all directories. Start that node, and then the others
with empty directories and --join.`;

function addCheck(program: Command, run: Run): void {
  program
    .command('check')
    .description('verify a data directory that is not in use; exits with 65 when it is damaged')
    .requiredOption('--data-dir <path>', 'the directory of a node, of a scheduler, or of open()')
    .option('--export <file>', 'save all that is whole as a backup, which restore loads')
    .addOption(
      new Option('--accept-loss', 'give up what is damaged, so that a sole node or open() serves again').conflicts(
        'export',
      ),
    )
    .action(runs(run, async () => (await import('./check/check.ts')).check));
}

function addTop(program: Command, run: Run): void {
  program
    .command('top')
    .description('show who causes the load: calls, bytes and time by collection and client, busy keys, and slow calls')
    .option('--once', 'print once, as in a pipe and with --json, instead of every second until Ctrl-C')
    .option('--seconds <count>', 'how far to look back, at most 30', wholeNumber(1, 30), 10)
    .addOption(new Option('--sort <by>', 'order of the rows').choices(['time', 'calls', 'bytes']).default('time'))
    .option('--limit <rows>', 'rows of each table; default: 10, or what the screen takes', wholeNumber(1, 1_000))
    .addOption(directoryOption('look at the shared directory of a program instead of a cluster'))
    .action(runs(run, async () => (await import('./top/top.ts')).top));
}

function addConsole(program: Command, run: Run): void {
  program
    .command('console')
    .description('serve the console and the metrics of a directory on loopback, until Ctrl-C')
    .addOption(directoryOption('the directory of open(), shared or closed').makeOptionMandatory())
    .option('--port <port>', 'default: any free port', wholeNumber(0, 65_535))
    .option('--read-only', 'change neither keys nor configuration')
    .option('--insecure', 'let other users of this machine connect')
    .action(runs(run, async () => (await import('./console-command.ts')).serveConsole));
}

function addPlayground(program: Command, run: Run): void {
  program
    .command('playground')
    .description('run a scheduler and storage nodes together, restart what dies, clean up on Ctrl-C')
    .option('--data-dir <path>', 'directory for the data of all processes', './data/playground')
    .option('--base-port <port>', "the scheduler's port; node n listens 10 n above", wholeNumber(1, 65_000), 7400)
    .option('--nodes <number>', 'number of storage nodes', wholeNumber(1, 9), 3)
    .option('--logs', 'show what the processes log here, rather than keep it in files')
    .option('--insecure', 'let other users of this machine connect')
    .addOption(
      new Option('--log-level <level>', 'log level of the nodes')
        .default('info')
        .choices(['trace', 'debug', 'info', 'warn', 'error', 'fatal']),
    )
    .action(runs(run, async () => (await import('./command/playground.ts')).playground));
}

function endpoints(text: string): readonly string[] {
  const addresses = text.split(',').map((each) => each.trim());
  if (addresses.includes(''))
    throw new InvalidArgumentError('Expected host:port, or several with commas between them.');
  return addresses;
}

function userName(text: string): string {
  if (userNamePattern.test(text)) return text;
  throw new InvalidArgumentError('Expected letters and digits, and within them . _ @ -');
}

/** One address, or several with commas between them. */
function addresses(text: string): string {
  for (const each of text.split(',')) {
    const port = Number(/^(?:[^\s:]+|\[[0-9a-fA-F:]+\]):(\d{1,5})$/.exec(each)?.[1]);
    if (!(port >= 1 && port <= 65_535)) throw new InvalidArgumentError('Expected host:port.');
  }
  return text;
}
