import type { Command } from 'commander';
import { type Run, runs } from '../command-action.ts';
import { withEncoding } from '../encoding-options.ts';
import { wholeNumber } from '../option-number.ts';
import { inOption } from './collection-option.ts';
import { typedOption } from './entry-options.ts';
import { withWhere } from './query/query-program.ts';

const fieldsHelp = `
A field is 7, true, 12n, 0x00ff, Date(2024-05-01T12:00Z), or any other text.
Double quotes make a text of any of these: '"7"'.
In a field that was indexed with --nulls, null finds null and missing fields.`;

const whereHelp = `
Each path of --each, --ignore-case, --nulls and --descending is one of --on.
A value of --where is null, which also matches a missing field, or 7, true, 12n,
0x00ff, Date(2024-05-01T12:00Z), or any other text.`;

/** Adds `index …`. */
export function addIndexCommands(program: Command, run: Run): void {
  const index = program
    .command('index')
    .description('create, list and check the indexes of collections, and look up by them');
  const commands = () => import('./index-commands.ts');
  const inOne = () => inOption('the collection').makeOptionMandatory();
  const inAny = () => inOption('only this collection; all that have or had an index unless given');
  const more = (text: string, earlier: readonly string[] = []) => [...earlier, text];
  index
    .command('list')
    .description('the indexes, with their fields and how far their builds have come')
    .addOption(inAny())
    .action(runs(run, async () => (await commands()).listIndexes));
  index
    .command('create')
    .description('add an index unless it exists, and wait for its build')
    .argument('<name>', 'the index')
    .addOption(inOne())
    .requiredOption(
      '--on <paths>',
      'the fields, with commas between them, such as team,profile.joined; key:0 is a part of a tuple key',
    )
    .option('--unique', 'refuse writes that would give two entries the same fields')
    .option('--each <path>', 'index every element of this array field')
    .option('--ignore-case <paths>', 'ignore case, and whether accents are composed, in these fields')
    .option('--nulls <paths>', 'index null and missing values of these fields, as the lowest value')
    .option('--descending <paths>', 'sort these fields from the highest value to the lowest')
    .option('--where <path=value>', 'index only the entries with this value; repeat it for each path', more)
    .addHelpText('after', whereHelp)
    .action(runs(run, async () => (await commands()).createIndex, 'name'));
  index
    .command('drop')
    .description('remove an index; the entries stay')
    .argument('<name>', 'the index')
    .addOption(inOne())
    .action(runs(run, async () => (await commands()).dropIndex, 'name'));
  withWhere(withEncoding(index.command('get')))
    .addOption(typedOption())
    .description('print the entries that have these fields; exits with 1 if there is none')
    .argument('<name>', 'the index')
    .argument('<fields...>', 'the first fields of the index, or all')
    .addOption(inOne())
    .option('--keys-only', 'print no values')
    .addHelpText('after', fieldsHelp)
    .action(runs(run, async () => (await commands()).getByIndex, 'name', 'fields'));
  withWhere(withEncoding(index.command('scan')))
    .addOption(typedOption())
    .description('print entries in the order of an index')
    .argument('<name>', 'the index')
    .argument('[fields...]', 'only entries with these first fields')
    .addOption(inOne())
    .option('--start <field>', 'the lowest fields (included); repeat it for each field', more)
    .option('--end <field>', 'the highest fields (excluded); repeat it for each field', more)
    .option('--limit <entries>', 'maximum number of entries', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--reverse', 'in descending order')
    .option('--keys-only', 'print no values')
    .addHelpText('after', fieldsHelp)
    .action(runs(run, async () => (await commands()).scanByIndex, 'name', 'fields'));
  index
    .command('check')
    .description('compare indexes with their collections; exits with 65 if one differs')
    .argument('[name]', 'only this index')
    .addOption(inAny())
    .action(runs(run, async () => (await commands()).checkIndexes, 'name'));
}
