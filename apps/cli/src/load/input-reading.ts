import { collectionLimits } from '../collection-limits.ts';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { ColumnType } from './column-type.ts';
import { backslashesOfSample } from './copy-text.ts';
import { type ColumnOptions, DocumentColumns } from './document-columns.ts';
import { mongoKeyField } from './extended-json.ts';
import { InputPreview } from './input-preview.ts';
import { linesText } from './input-record.ts';
import { membersOf, stringOf } from './json-members.ts';
import { backslashDoubt } from './record-line.ts';
import { detectFormat, type RecordSource, recordSource, type SourceOptions, tableSource } from './record-source.ts';
import { freshStart } from './resume-point.ts';
import { quotesDoubt } from './table-records.ts';
import { hasOnlyPairColumns, tableShape } from './table-shape.ts';
import type { TextInput } from './text-input.ts';
import { tabbed } from './tsv-form.ts';

/** The options that decide what the records of an input are. */
export interface ReadingOptions extends SourceOptions, ColumnOptions {
  /** The name of the collection. */
  readonly in?: string | undefined;
  /** Stores documents whose keys are not in the input. */
  readonly generateKeys?: boolean | undefined;
  /** Goes on past lines that are no records. */
  readonly skipBad?: boolean | undefined;
}

/** How an input is read. */
export interface InputReading {
  readonly source: RecordSource;
  /** For documents: what the content has decided, as options. A load is resumed only under the same ones. */
  readonly decided?: string;
  /** For the documents of a table: the types that only the cells suggest, by field. */
  readonly guessedTypes?: ReadonlyMap<string, ColumnType>;
}

/** As the files of `mongoexport` do. */
const beginsWithId = /^\ufeff?(?:_id,|[\s[]*\{\s*"_id"\s*:)/;

type Note = (text: string) => void;

/**
 * Chooses between pairs and documents. `--in` and `--key` without `--value` mean documents, unless the input has nothing
 * but keys and values.
 *
 * @throws {CommandError} when the options contradict each other or the input.
 */
export async function inputReading(
  text: TextInput,
  given: ReadingOptions,
  note: Note,
  interrupt: AbortSignal,
): Promise<InputReading> {
  const withId = { ...given, key: given.key ?? mongoKeyField };
  const isOfMongo = given.generateKeys !== true && allowsDocuments(withId) && beginsWithId.test(text.sample.toString());
  const options = isOfMongo ? withId : given;
  const hasColumnOptions = options.types !== undefined || options.decimalComma === true || options.null !== undefined;
  const isAsked = options.documents === true || options.generateKeys === true || hasColumnOptions;
  if (!allowsDocuments(options)) {
    if (!isAsked) return { source: recordSource(text, options, note) };
    throw new CommandError(
      'documents need --in with --key or --generate-keys, and exclude --value, --no-header, --hex and --base64',
      exitCode.usage,
    );
  }
  const format = options.format ?? detectFormat(text.name, text.sample);
  const preview = new InputPreview(text, interrupt);
  const sample = text.sample.toString();
  if (format === 'csv' || format === 'tsv') {
    const layout = format === 'csv' ? options : tabbed(options);
    if (!isAsked && hasOnlyPairColumns(sample, layout)) {
      note(`${text.name} is read as keys and values; --documents stores whole records`);
      return { source: recordSource(text, options, note) };
    }
    const backslashes = options.backslashes ?? (format === 'csv' ? 'keep' : backslashesOfSample(sample));
    return tableDocuments(preview, { ...layout, backslashes }, note);
  }
  if (hasColumnOptions)
    throw new CommandError(
      '--types, --null and --decimal-comma are for tables; JSON has its own types',
      exitCode.usage,
    );
  if (!isAsked && options.jsonValues === true) return { source: recordSource(text, options, note) };
  // A file of one line is detected as an object of pairs.
  const isLine = membersOf(sample.trimStart().split(/[\r\n]/, 1)[0] ?? '') !== undefined;
  const sourceOf = (input: TextInput): RecordSource =>
    recordSource(input, { ...options, format: isLine ? 'ndjson' : format, documents: true }, note);
  if (!isAsked && (await mayBeJsonPairs(preview, sourceOf, options))) {
    const both = `the records of ${text.name} have only the fields ${JSON.stringify(options.key)} and "value"`;
    throw new CommandError(both, exitCode.badData, {
      hint: '--documents stores whole records, as export has written them, and --value value only the values',
    });
  }
  return { source: sourceOf(preview.input), decided: '--documents' };
}

function allowsDocuments({ in: collection, key, generateKeys, value, header, encoding }: ReadingOptions): boolean {
  const hasKeys = key !== undefined || generateKeys === true;
  return collection !== undefined && hasKeys && value === undefined && header !== false && encoding === 'utf8';
}

/** Whether each document is a key with a text `value`. `export --key` writes such documents, and other programs such pairs. */
async function mayBeJsonPairs(
  preview: InputPreview,
  sourceOf: (input: TextInput) => RecordSource,
  { key, skipBad }: ReadingOptions,
): Promise<boolean> {
  let hasPairs = false;
  const decisive = await preview.scan(
    (input) => sourceOf(input)(freshStart, collectionLimits),
    ({ content }) => {
      if (content.type !== 'record') return content.type === 'malformed' && skipBad !== true;
      const members = membersOf(Buffer.from(content.value).toString());
      const isPair = members?.size === 2 && key !== 'value' && stringOf(members.get('value') ?? '') !== undefined;
      hasPairs ||= isPair;
      return !isPair || content.expiresAt !== undefined;
    },
  );
  return hasPairs && decisive?.content.type !== 'record';
}

async function tableDocuments(preview: InputPreview, options: ReadingOptions, note: Note): Promise<InputReading> {
  const { sample, name } = preview.input;
  const { backslashes, quotes } = options;
  const text = sample.toString();
  const keepsQuotes = options.separator === '\t' && (quotes === 'keep' || (backslashes === 'escapes' && !quotes));
  const shape = tableShape(text, name, { ...options, keepsQuotes, documents: true });
  // Where psql may have written the file, even quotes that a spreadsheet would need may be those of the text.
  const table = shape.doubtedQuotes && backslashes === undefined ? { ...shape, doubtedQuotes: 'all' as const } : shape;
  const quotesAll = /^\ufeff?\s*".*"\s*$/.test(text.split(/\r\n|\r|\n/)[table.linesBefore - 1] ?? '');
  const columns = new DocumentColumns(name, table, options, { backslashes, quotesAll });
  if (columns.needsSurvey) {
    // The answer to such a doubt changes what the other rows mean, so none of them is written.
    const doubted = await preview.scan(
      (input) => tableSource(input, table, (...row) => columns.survey(...row))(freshStart, collectionLimits),
      ({ content }) =>
        content.type === 'malformed' && (content.isFatal ?? [backslashDoubt, quotesDoubt].includes(content.reason)),
    );
    if (doubted?.content.type === 'malformed') {
      const lines = linesText({ first: doubted.firstLine ?? doubted.number, last: doubted.number });
      throw new CommandError(`${name}, ${lines}: ${doubted.content.reason}`, exitCode.badData);
    }
    columns.refuseAmbiguity(name);
    note(`the columns are read as ${columns.types} (--types chooses others)`);
    for (const doubt of columns.doubts) note(doubt);
  }
  const decided = `--types ${JSON.stringify(columns.types)}${options.decimalComma === true ? ' --decimal-comma' : ''}`;
  return {
    source: tableSource(preview.input, table, (row, isQuoted) => columns.recordOf(row, isQuoted)),
    decided,
    guessedTypes: columns.guessedTypes,
  };
}
