import {
  decodeTuple,
  type IndexPart,
  orderOfTexts,
  textOfField,
  tupleTextOf,
  typedJsonOf,
} from '@flotilla/transaction';
import type { KeyRange } from '../../cluster-connection.ts';
import { type Command, type CommandContext, CommandError, printResult } from '../../command-context.ts';
import { exitCode } from '../../exit-code.ts';
import { TextTable } from '../../text-table.ts';
import { escapeTsvField } from '../../tsv-field.ts';
import { withKeysToRead } from '../../with-keys.ts';
import { boundsOf } from '../collection-access.ts';
import { queryOf } from './query.ts';
import { checkSelection, keyRangeOf, type Selection } from './selection.ts';

type Field = IndexPart | null;
type TotalName = (typeof totalNames)[number];

interface AggregateArguments extends Selection, Readonly<Partial<Record<TotalName, readonly string[]>>> {
  readonly groupBy?: readonly string[] | undefined;
  readonly timeZone: string;
  readonly orderBy?: readonly string[] | undefined;
  readonly limit?: number | undefined;
}

/** As the library gives them: one path gives one total, and several give an object of totals. */
interface Totals extends Readonly<Partial<Record<TotalName, unknown>>> {
  readonly group?: Field | readonly Field[];
  readonly count: number;
}

const totalNames = ['sum', 'min', 'max'] as const;
const groupPattern = /^(?:(day|month):)?(?:key:(\d+)$)?(.*)$/s;

/** `count --in NAME`: prints the number of the chosen entries. */
export const count: Command<Selection> = async (context, args) => {
  checkSelection(args);
  const counted = await withKeysToRead(context, args, async (keys) => {
    const { limits, range, source } = await queryOf(keys, args, boundsOf(await keyRangeOf(context, args, keys)));
    return source.count(range, limits);
  });
  return printResult(context, { count: counted }, `${counted}\n`);
};

/** `aggregate --in NAME`: prints the totals, or those of each group: as a table, as TSV in a pipe, or with `--json` as NDJSON. */
export const aggregate: Command<AggregateArguments> = async (context, args) => {
  checkSelection(args);
  const { groupBy = [], limit, timeZone } = args;
  const orderBy = args.orderBy && orderOfTexts(args.orderBy).flatMap(Object.entries).map(groupOrderOf);
  if (groupBy.length === 0 && (orderBy ?? limit) !== undefined)
    throw new CommandError(`--${orderBy ? 'order-by' : 'limit'} needs --group-by`, exitCode.usage);
  const asked = Object.fromEntries(totalNames.map((name) => [name, oneOrMore(args[name] ?? [])]));
  const groups = oneOrMore(groupBy.map((text) => groupingOf(text, timeZone)));
  const hasKeyParts = groupBy.some((text) => groupPattern.exec(text)?.[2] !== undefined);
  const result = await withKeysToRead(context, args, async (keys) => {
    const keyRange = await keyRangeOf(context, args, keys);
    const { limits, range, source } = await (hasKeyParts
      ? queryOf(keys, args, tupleBoundsOf(keyRange, args.prefix !== undefined), 'tuple')
      : queryOf(keys, args, boundsOf(keyRange)));
    return source.aggregate({ ...range, ...asked, groupBy: groups, orderBy, limit }, limits);
  });
  await printTotals(context, args, [result].flat() as Totals[]);
  return exitCode.ok;
};

function oneOrMore<Item>(items: readonly Item[]): Item | readonly Item[] | undefined {
  return items.length > 1 ? items : items[0];
}

/** A total is named as in the heading of its column, or without its path. */
function groupOrderOf([column, direction]: [string, unknown]): object {
  const [, name, path = ''] = /^(sum|min|max)\((.*)\)$/s.exec(column) ?? [];
  return name === undefined ? { [column]: direction } : { [name]: { [path]: direction } };
}

function groupingOf(text: string, timeZone: string): unknown {
  const [, unit, position, path] = groupPattern.exec(text) ?? [];
  const source = position === undefined ? path : { keyPart: Number(position) };
  return unit === undefined ? source : { [unit]: source, timeZone };
}

function tupleBoundsOf({ end, start }: KeyRange, isPrefix: boolean): object {
  const tupleOf = (bound: Uint8Array) => {
    if (bound.length === 0) return undefined;
    if (tupleTextOf(bound) !== undefined) return decodeTuple(bound);
    throw new CommandError('--group-by key:N is for tuple keys, and a bound of the range is no tuple', exitCode.usage);
  };
  const first = tupleOf(start);
  if (!isPrefix) return { start: first, end: tupleOf(end) };
  return first?.length ? { prefix: first } : {};
}

async function printTotals(
  { options, terminal }: CommandContext,
  args: AggregateArguments,
  lines: readonly Totals[],
): Promise<void> {
  if (options.json) return terminal.write(lines.map((totals) => `${JSON.stringify(typedJsonOf(totals))}\n`).join(''));
  const columns = totalNames.flatMap((name) => (args[name] ?? []).map((path) => ({ name, path })));
  const heading = [...(args.groupBy ?? []), 'count', ...columns.map(({ name, path }) => `${name}(${path})`)];
  const rows = lines.map((totals) => {
    const fields = columns.map(({ name, path }) =>
      args[name]?.length === 1 ? totals[name] : (totals[name] as Record<string, unknown>)[path],
    );
    const group = totals.group === undefined ? [] : [totals.group].flat();
    return ([...group, totals.count, ...fields] as Field[]).map(cellOf);
  });
  if (terminal.isOutputTty) {
    const table = new TextTable(terminal, heading, { freeText: args.groupBy ?? [] });
    for (const row of rows) table.push(...row);
    return terminal.write(table.toString());
  }
  const line = (cells: readonly string[]) =>
    cells.map((cell) => Buffer.from(escapeTsvField(Buffer.from(cell)))).join('\t');
  return terminal.write([heading, ...rows].map((cells) => `${line(cells)}\n`).join(''));
}

/** As `--where` takes a field back. A string has quotes only if it would be taken for something else. */
function cellOf(field: Field): string {
  if (typeof field !== 'string') return textOfField(field);
  return /^(?:$|["'\s]|(?:null|true|false|-?[\d.]+(?:n|e[+-]?\d+)?|0x[\da-f]*|(?:Date|Temporal\.\w+\.from)\(.*\))$)|\s$/i.test(
    field,
  )
    ? textOfField(field)
    : field;
}
