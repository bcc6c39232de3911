// Copies rows of chunks into new arrays, which have no deleted keys and no values that are out of use.
import { type ChunkRows, commonPrefixOf, type NameRange } from './chunk-rows.ts';
import { type Column, copyCells, emptyColumn } from './column.ts';

/** Some rows of one chunk. */
export interface CopiedRows {
  /** In the order of their keys. */
  readonly slots: Uint16Array;
  readonly nameAt: (slot: number) => string;
  readonly expiries: Float64Array | undefined;
  readonly columns: readonly Column[];
}

/** The parts follow each other within the range, and have the same columns. */
export function copyRows({ from, to }: NameRange, parts: readonly CopiedRows[]): ChunkRows {
  const length = parts.reduce((sum, { slots }) => sum + slots.length, 0);
  const prefix = commonPrefixOf({ from, to }).length;
  const names: string[] = [];
  const keyEnds = new Uint32Array(length);
  const order = new Uint16Array(length);
  const mayExpire = parts.some((part) => part.expiries !== undefined);
  const expiries = mayExpire ? new Float64Array(length).fill(Number.POSITIVE_INFINITY) : undefined;
  const columns = (parts[0]?.columns ?? []).map(() => emptyColumn(length));
  const known = columns.map(() => (parts.length > 1 ? new Map<unknown, number>() : undefined));
  let end = 0;
  for (const part of parts) {
    for (const [at, column] of columns.entries())
      copyCells(part.columns[at] as Column, part.slots, column, names.length, known[at]);
    for (const old of part.slots) {
      const name = part.nameAt(old).slice(prefix);
      const slot = names.push(name) - 1;
      end += name.length;
      keyEnds[slot] = end;
      order[slot] = slot;
      if (part.expiries !== undefined) (expiries as Float64Array)[slot] = part.expiries[old] as number;
    }
  }
  return { from, to, keys: names.join(''), keyEnds, order, expiries, columns, unsettled: [] };
}
