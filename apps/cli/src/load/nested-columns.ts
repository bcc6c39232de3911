// A column such as `address.city` is a field inside a field, as conditions read that name. `."a.b"` is a field whose own name has a dot.
import { compactJson, type Members, objectText, stringOf } from './json-members.ts';

/** Headings for people, such as `No.` or `Price incl. VAT`, are no paths. */
const path = /^[\p{L}_$][\p{L}\p{N}_$-]*(?:\.[\p{L}\p{N}_$-]+)+$/u;

/** The names on the way to a column's field. */
export function namesOfColumn(column: string): string[] {
  if (path.test(column)) return column.split('.');
  const quoted = column.startsWith('."') ? compactJson(column.slice(1)) : undefined;
  return [stringOf(quoted ?? '') ?? column];
}

/** The column of a document's own field. The inverse of `namesOfColumn`. */
export function columnOfField(name: string): string {
  return namesOfColumn(name)[0] === name ? name : `.${JSON.stringify(name)}`;
}

/** Two columns that have the same field, or of which one lies inside the other. */
export function overlapOf(columns: readonly string[]): readonly [string, string] | undefined {
  const byField = new Map(columns.map((column, at) => [JSON.stringify(namesOfColumn(column)), at]));
  for (const [at, column] of columns.entries()) {
    const names = namesOfColumn(column);
    const outer = names.map((_, last) => byField.get(JSON.stringify(names.slice(0, last + 1))) ?? at);
    const other = outer.find((place) => place !== at);
    if (other !== undefined) return [columns[other] as string, column];
  }
  return undefined;
}

/** A cell's JSON, behind the names on the way to its field. */
export type PlacedCell = readonly [names: readonly string[], json: string];

/** The members of the document that has these cells, none of which overlap. */
export function membersOfCells(cells: readonly PlacedCell[]): Members {
  const members = new Map<string, string>();
  for (const [name, inside] of Map.groupBy(cells, ([names]) => names[0] as string)) {
    const [names, json] = inside[0] as PlacedCell;
    const inner = (): PlacedCell[] => inside.map(([way, cell]) => [way.slice(1), cell]);
    members.set(name, names.length === 1 ? json : objectText(membersOfCells(inner())));
  }
  return members;
}
