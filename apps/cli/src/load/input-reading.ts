import { collectionLimits } from '../collection-limits.ts';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { type ColumnOptions, DocumentColumns } from './document-columns.ts';
import { InputPreview } from './input-preview.ts';
import { membersOf } from './json-members.ts';
import {
  detectFormat,
  type RecordSource,
  recordSource,
  type SourceOptions,
  tabbed,
  tableSource,
} from './record-source.ts';
import { freshStart } from './resume-point.ts';
import { hasPairColumns, tableShape } from './table-shape.ts';
import type { TextInput } from './text-input.ts';

/** The options that decide what the records of an input are. */
export interface ReadingOptions extends SourceOptions, ColumnOptions {
  /** The name of the collection. */
  readonly in?: string | undefined;
  /** Goes on past lines that are no records. */
  readonly skipBad?: boolean | undefined;
}

/** How an input is read. */
export interface InputReading {
  readonly source: RecordSource;
  /** For documents: what the content has decided, as options. A load is resumed only under the same ones. */
  readonly decided?: string;
}

type Note = (text: string) => void;

/**
 * Chooses between pairs and documents. `--in` and `--key` without `--value` mean documents, unless the input can be loaded as pairs: a
 * command that names only the key's column stores the column `value`.
 *
 * @throws {CommandError} when the options contradict each other or the input.
 */
export async function inputReading(
  text: TextInput,
  options: ReadingOptions,
  note: Note,
  interrupt: AbortSignal,
): Promise<InputReading> {
  const hasColumnOptions = options.types !== undefined || options.decimalComma === true;
  const isAsked = options.documents === true || hasColumnOptions;
  if (!allowsDocuments(options)) {
    if (!isAsked) return { source: recordSource(text, options, note) };
    throw new CommandError(
      'documents need --in and --key, and exclude --value, --no-header, --hex and --base64',
      exitCode.usage,
    );
  }
  const format = options.format ?? detectFormat(text.name, text.sample);
  const preview = new InputPreview(text, interrupt);
  const sample = text.sample.toString();
  if (format === 'csv' || format === 'tsv') {
    const layout = format === 'csv' ? options : tabbed(options);
    if (isAsked || !hasPairColumns(sample, layout)) return tableDocuments(preview, layout, note);
  } else if (hasColumnOptions) {
    throw new CommandError('--types and --decimal-comma are for tables; JSON has its own types', exitCode.usage);
  } else if (isAsked || !(await hasJsonPairs(preview, options))) {
    // A file of one line is detected as an object of pairs.
    const isLine = membersOf(sample.trimStart().split(/[\r\n]/, 1)[0] ?? '') !== undefined;
    const source = recordSource(
      preview.input,
      { ...options, format: isLine ? 'ndjson' : format, documents: true },
      note,
    );
    return { source, decided: '--documents' };
  }
  note(`${text.name} is read as keys and values, without any other column or field; --documents stores whole records`);
  return { source: recordSource(preview.input, options, note) };
}

function allowsDocuments({ in: collection, key, value, header, encoding }: ReadingOptions): boolean {
  return (
    collection !== undefined && key !== undefined && value === undefined && header !== false && encoding === 'utf8'
  );
}

/** Whether a load of pairs would store anything. */
async function hasJsonPairs(preview: InputPreview, options: ReadingOptions): Promise<boolean> {
  const first = await preview.scan(
    (input) => recordSource(input, options, () => {})(freshStart, collectionLimits),
    ({ content }) => content.type === 'record' || (content.type === 'malformed' && options.skipBad !== true),
  );
  return first?.content.type === 'record';
}

async function tableDocuments(preview: InputPreview, options: ReadingOptions, note: Note): Promise<InputReading> {
  const { sample, name } = preview.input;
  const table = tableShape(sample.toString(), name, { ...options, documents: true });
  const columns = new DocumentColumns(name, table, options);
  if (columns.needsSurvey) {
    const survey = (row: readonly string[]) => {
      columns.survey(row);
      return { type: 'blank' } as const;
    };
    await preview.scan((input) => tableSource(input, table, survey)(freshStart, collectionLimits));
    note(`the columns are read as ${columns.types} (--types chooses others)`);
    for (const doubt of columns.doubts) note(doubt);
  }
  const decided = `--types ${JSON.stringify(columns.types)}${options.decimalComma === true ? ' --decimal-comma' : ''}`;
  return { source: tableSource(preview.input, table, (row) => columns.recordOf(row)), decided };
}
