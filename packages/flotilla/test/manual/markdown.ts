/** Text from the code as it has to be written for Markdown to show it unchanged. What stands in backticks stays code. */
export function plain(text: string): string {
  return text.replace(/(`[^`]*`)|[<*]/g, (character, span: string | undefined) => span ?? `\\${character}`);
}

/** A value as code; nothing for a value that is absent or empty. */
export function code(value: unknown): string {
  return value === undefined || value === '' ? '' : `\`${value}\``;
}

/** A table whose columns are not padded, so that a change of one row changes one line. */
export function table(heading: readonly string[], rows: readonly (readonly string[])[]): string {
  if (rows.length === 0) throw new Error(`the table of ${heading.join(', ')} has no rows`);
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [heading, heading.map(() => '---'), ...rows].map(line).join('\n');
}

/** Puts each part between the lines `<!-- generated: NAME -->` and `<!-- end -->` of a page, in the place of what stood there. */
export function withParts(page: string, parts: Readonly<Record<string, string>>): string {
  return Object.entries(parts).reduce((text, [name, part]) => {
    const opening = `<!-- generated: ${name} -->`;
    const start = text.indexOf(opening);
    const end = text.indexOf('<!-- end -->', start);
    if (start < 0 || end < 0) throw new Error(`the page has no place for the part ${name}`);
    return `${text.slice(0, start)}${opening}\n\n${part}\n\n${text.slice(end)}`;
  }, page);
}
