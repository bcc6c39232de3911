import { type Command, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { directoryOption } from '../directory-option.ts';
import { durationMs } from '../option-time.ts';

const place = 'a directory, or s3://bucket/prefix';

/** The option `--key-file` of the commands that read an archive. */
export function keyFileOption(): Option {
  return new Option('--key-file <path>', 'the key file of an encrypted archive');
}

/** Adds `archive` and its commands. */
export function addArchiveCommands(program: Command, run: Run): void {
  const writing = () => import('./archive-commands.ts');
  const reading = () => import('./listing-commands.ts');
  const archive = program
    .command('archive')
    .description('back a cluster up continuously, so that it can be restored to any second');
  archive
    .command('start')
    .description('have the nodes write full backups and all changes to an archive; the cluster remembers it')
    .argument('<archive>', 's3://bucket/prefix, or a directory that every node has mounted')
    .option(
      '--keep <duration>',
      "how far back every moment can be restored, such as 12h; default: the archive's own, or 7d for a new one",
      durationMs,
    )
    .option('--key-file <path>', 'encrypt with this file of random bytes, which every node has under this path')
    .option(
      '--interval <duration>',
      'the least time between two uploads, from 100ms to 5m; default: that of the running archive, or 1s',
      durationMs,
    )
    .option('--take-over <timeline>', 'take the archive from the database that has it; a refusal names the timeline')
    .addHelpText('after', startHelp)
    .action(runs(run, async () => (await writing()).startArchive, 'archive'));
  archive
    .command('stop')
    .description('write the last changes, and stop; the files stay; ends with 73 if the archive lacks writes')
    .action(runs(run, async () => (await writing()).stopArchive));
  archive
    .command('status')
    .description('show the archive and its lag; ends with 1 if there is none, and with 73 while it fails')
    .addOption(directoryOption('ask the program that shares this directory, instead of a cluster'))
    .action(runs(run, async () => (await writing()).archiveStatus));
  archive
    .command('list')
    .description('show the times that can be restored, and the gaps between them')
    .argument('<archive>', place)
    .addOption(keyFileOption())
    .action(runs(run, async () => (await reading()).list, 'archive'));
  archive
    .command('verify')
    .description('read and check every file; ends with 65 if one is missing or damaged')
    .argument('<archive>', place)
    .addOption(keyFileOption())
    .action(runs(run, async () => (await reading()).verify, 'archive'));
}

const startHelp = `
The nodes reach S3 with their own credentials: AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, a shared credentials file, or a web identity.
AWS_REGION and AWS_ENDPOINT_URL name the server; docs/s3.md has the rest.
Run the command again to change --keep.`;
