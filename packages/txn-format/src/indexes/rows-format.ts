// The format of an index's rows follows from its id: that is the schema version which has added the index, plus the mark of the format.
// A writer adds the mark of the latest format that it keeps to the schema version in each write, so that a leader can tell earlier releases.

/** 3 stands for the rows 1 to 3 of release 0.8 and earlier. Release 0.9 has rows 4. */
export type RowsFormat = 3 | 4 | 5;

/** The format of a new index. */
export const currentRowsFormat = 5;

/** No timestamp is so high. */
const markUnit = 1n << 61n;
/** Release 0.9 takes every id from the mark of rows 4 on for one of those. */
const marks: Record<RowsFormat, bigint> = { 3: 0n, 4: 2n * markUnit, 5: 3n * markUnit };

/** A schema version with the mark of a format. */
export function markedVersion(schemaVersion: bigint, format: RowsFormat): bigint {
  return schemaVersion + marks[format];
}

/** The format whose mark an id or a writer's schema version has. */
export function rowsFormatOf(marked: bigint | string): RowsFormat {
  const number = BigInt(marked);
  if (number >= marks[5]) return 5;
  return number >= marks[4] ? 4 : 3;
}

/** The inverse of `markedVersion`. */
export function unmarkedVersion(marked: bigint): bigint {
  return marked < marks[4] ? marked : marked - marks[rowsFormatOf(marked)];
}

/** Whether an index has the rows of this release. */
export function hasCurrentRows({ id }: { readonly id: string }): boolean {
  return rowsFormatOf(id) === currentRowsFormat;
}
