import { type Command, Option } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { directoryOption } from '../directory-option.ts';
import { withEncoding } from '../encoding-options.ts';
import { wholeNumber } from '../option-number.ts';
import { collectionName, inOption } from './collection-option.ts';
import { forceOption, keysOption, typedOption } from './entry-options.ts';

const watchHelp = `
Each line has a type and a version, and then the key and the value if there are
any. The types are put, delete and expire; current, once the watch has caught
up; and reset, when the history is gone and the present keys follow.`;

/** Adds `watch`, `collection …` and `migration …`. */
export function addCollectionCommands(program: Command, run: Run): void {
  withEncoding(program.command('watch'))
    .description('print the changes of a collection as they happen, until Ctrl-C')
    .argument('[key]', 'only this key')
    .addOption(inOption('the collection to watch').makeOptionMandatory())
    .option('--prefix <text>', 'only keys with this prefix')
    .addOption(keysOption())
    .addOption(typedOption())
    .option('--after <version>', 'resume behind all changes of a version, or behind a cursor that --json has printed')
    .addOption(new Option('--initial', 'first print the present keys, as puts').conflicts('after'))
    .addHelpText('after', watchHelp)
    .action(runs(run, async () => (await import('./collection-watch.ts')).watchCollection, 'key'));
  const collection = program.command('collection').description('list collections, and copy existing keys into one');
  collection
    .command('list')
    .description('the collections, with estimates of the sizes of collections, indexes and queues')
    .option('--sizes', 'show the table of sizes also in a pipe, which otherwise gets only the names')
    .addOption(directoryOption())
    .action(runs(run, async () => (await import('./collection-list.ts')).collectionList));
  withEncoding(collection.command('import'))
    .description('copy raw keys or keys of transactions into a collection; the originals stay')
    .argument('<name>', 'the collection; keys that it has already are overwritten', collectionName)
    .addOption(new Option('--from <keys>', 'which keys to copy').choices(['raw', 'transactions']).makeOptionMandatory())
    .option('--prefix <text>', 'only keys with this prefix; they keep the prefix')
    .addOption(forceOption())
    .action(runs(run, async () => (await import('./collection-import.ts')).importKeys, 'name'));
  program
    .command('migration')
    .description('take back a step of migrate that has failed')
    .command('take-back')
    .description('forget an unfinished step, so that earlier programs start again; what the step has written stays')
    .argument('<step>', 'the number of the step', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--name <name>', 'the name that the program gives to migrate, if any')
    .option('--force', 'also a step that has not failed, because its process was killed')
    .action(runs(run, async () => (await import('./migration-take-back.ts')).takeBack, 'step'));
}
