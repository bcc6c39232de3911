import { type Command, Option } from 'commander';
import { type Run, runs } from '../../command-action.ts';
import { directoryOption } from '../../directory-option.ts';
import { withEncoding } from '../../encoding-options.ts';
import { wholeNumber } from '../../option-number.ts';
import { atOption } from '../../option-time.ts';
import { inOption } from '../collection-option.ts';
import { keysOption } from '../entry-options.ts';

const whereHelp = `
A condition is path=value, also with != > >= < <= and ^= for "starts with":
  --where status=open --where 'cents>=500' --where 'paidAt>2024-05-01'
A value is null, 7, true, 12n, 0x00ff, a date or any other text; '"7"' is text.
The library's operators work too: --where "{ tags: has('urgent') }"`;

const groupHelp = `
A group is a path, key:N for a part of a tuple key, counted from 0, or either
of them behind day: or month:, such as day:paidAt. Groups sort by count, group,
or a total such as sum or 'sum(cents)'. For the ten best, write
--order-by sum:desc --limit 10.`;

const more = (text: string, earlier: readonly string[] = []) => [...earlier, text];

/** Adds `--where` to a command. */
export function withWhere(command: Command): Command {
  return command
    .option('--where <condition>', 'only entries of a collection that meet this; repeat it for several', more)
    .addHelpText('after', whereHelp);
}

/** Adds the options that choose entries to a command that reads: by keys or by an index, by a condition, and by time. */
export function withSelection(command: Command): Command {
  const limit = (name: string, what: string) => new Option(`--${name} <field>`, `with --by: the next field is ${what}`);
  command
    .addOption(atOption('read the collection as it was at this time', Date.now))
    .addOption(directoryOption())
    .option('--prefix <text>', 'only keys with this prefix; of tuples the first parts, such as ["acme"]')
    .addOption(keysOption());
  return withWhere(command)
    .addOption(new Option('--by <index>', 'read by this index of the collection').conflicts('prefix'))
    .option('--equals <field>', 'with --by: the first field; repeat it for the next ones', more)
    .addOption(limit('gt', 'greater than this'))
    .addOption(limit('gte', 'at least this'))
    .addOption(limit('lt', 'less than this'))
    .addOption(limit('lte', 'at most this'));
}

/** Adds the options of a sorted or numbered list to `scan`. */
export function withListing(command: Command): Command {
  return command
    .option('--order-by <path>', 'sort a collection by this field, as cents or cents:desc; may be repeated', more)
    .option(
      '--offset <entries>',
      'leave out the first entries of a collection',
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    )
    .option('--total', 'print the number of all matching entries to standard error');
}

/** Adds `count` and `aggregate`. */
export function addQueryCommands(program: Command, run: Run): void {
  const commands = () => import('./totals.ts');
  const query = (name: string) =>
    withSelection(withEncoding(program.command(name)).addOption(inOption('the collection').makeOptionMandatory()))
      .argument('[start]', 'first key (included)')
      .argument('[end]', 'last key (excluded)');
  query('count')
    .description('count the entries of a collection; the nodes do that')
    .action(runs(run, async () => (await commands()).count, 'start', 'end'));
  query('aggregate')
    .description('count, add up and find the extremes of fields, in all or by groups')
    .option('--sum <path>', 'add up the numbers in this field; may be repeated', more)
    .option('--min <path>', 'the lowest value of this field; may be repeated', more)
    .option('--max <path>', 'the highest value of this field; may be repeated', more)
    .option('--group-by <group>', 'a line for each value of this; may be repeated', more)
    .option('--order-by <total>', 'sort the groups by this, as count or sum:desc; may be repeated', more)
    .option(
      '--limit <groups>',
      'only the first groups; needed among more than 10,000',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--time-zone <zone>', 'of days and months, such as Europe/Berlin', 'UTC')
    .addHelpText('after', groupHelp)
    .action(runs(run, async () => (await commands()).aggregate, 'start', 'end'));
}
