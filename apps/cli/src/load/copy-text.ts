// Without `csv`, psql's `\copy` writes TSV in which `\N` is NULL, a backslash begins an escape, and quotes mean nothing.
// Source: PostgreSQL's manual, COPY, "Text Format".

/** The cell of a field that is NULL. */
export const copyNull = '\\N';

const anEscape = /\\([bfnrtv\\])/g;
const escaped: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', '\\': '\\' };

/** What the beginning of a TSV file says of its backslashes. `undefined` where a spreadsheet and psql may both have written it. */
export function backslashesOfSample(sample: string): 'keep' | 'escapes' | undefined {
  // psql writes no byte order mark, and a carriage return only on Windows.
  if (sample.startsWith('\ufeff')) return 'keep';
  if (/(?:^|\t)\\N(?:\t|\r?$)/m.test(sample)) return 'escapes';
  return sample.includes('\r') ? 'keep' : undefined;
}

/** The text of a cell; `undefined` if it has a backslash that psql would not have written. */
export function textOfCopyCell(cell: string): string | undefined {
  if (cell.replace(anEscape, '').includes('\\')) return undefined;
  return cell.replace(anEscape, (_, letter: string) => escaped[letter] as string);
}
