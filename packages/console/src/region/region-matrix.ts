import type { flotillapb } from '@flotilla/protocol';
import type { RegionRow, Regions } from '../api/regions.ts';
import type { RegionSnapshot } from '../cluster/region-watch.ts';
import { regionRow } from './region-row.ts';

/** All regions as the page shows them, in key order. */
export interface RegionMatrix {
  /** Rises by one with each new matrix. */
  readonly version: number;
  readonly rows: readonly RegionRow[];
  readonly stores: readonly number[];
  /** Known apart from the regions, and so it may change while `version` stays. */
  readonly silentStores?: readonly number[];
  /** The rows that have changed since the previous matrix. */
  readonly changed: readonly RegionRow[];
}

interface KnownRow {
  info: flotillapb.RegionInfo;
  row: RegionRow;
}

/** The number of rows that are built before yielding to the event loop. */
const rowsAtOnce = 500;

/** Builds successive matrices, and reuses the rows that have not changed. */
export class RegionMatrixMaker {
  readonly #letOthers: () => Promise<void>;
  /** Changed in place: a new table for each matrix would cause full garbage collections. */
  readonly #known = new Map<number, KnownRow>();
  #version = 0;

  /** @param letOthers Yields to the event loop. */
  constructor(letOthers: () => Promise<void>) {
    this.#letOthers = letOthers;
  }

  async make({ regions, storeIds }: Pick<RegionSnapshot, 'regions' | 'storeIds'>): Promise<RegionMatrix> {
    const rows: RegionRow[] = [];
    const changed: RegionRow[] = [];
    let made = 0;
    for (const info of regions) {
      const id = info.region?.id ?? 0;
      const known = this.#known.get(id);
      if (known?.info === info) {
        rows.push(known.row);
        continue;
      }
      const row = regionRow(info, known);
      const isKnown = known?.row.writesPerSecond === row.writesPerSecond && isSame(row, known.row);
      const current = isKnown ? known.row : row;
      if (known === undefined) this.#known.set(id, { info, row });
      else [known.info, known.row] = [info, current];
      rows.push(current);
      if (!isKnown) changed.push(row);
      made += 1;
      if (made % rowsAtOnce === 0) await this.#letOthers();
    }
    if (this.#known.size > rows.length) this.#keepOnly(rows);
    this.#version += 1;
    return { version: this.#version, rows, stores: storeIds, changed };
  }

  #keepOnly(rows: readonly RegionRow[]): void {
    const present = new Set(rows.map(({ id }) => id));
    for (const id of this.#known.keys()) if (!present.has(id)) this.#known.delete(id);
  }
}

/** The event for a viewer who has the matrix `before`: the changed rows, all rows for a new viewer, or `undefined` without changes. */
export function regionNews(matrix: RegionMatrix, before: RegionMatrix | undefined): Regions | undefined {
  const { version, rows, stores, silentStores = [] } = matrix;
  const losses = isSame(silentStores, before && (before.silentStores ?? [])) ? undefined : { silentStores };
  if (version === before?.version) return losses && { ...losses, rows: [] };
  const isInOrder = rows.length === before?.rows.length && rows.every(({ id }, place) => id === before.rows[place]?.id);
  const news = {
    ...(isInOrder ? {} : { order: rows.map(({ id }) => id) }),
    ...(isSame(stores, before?.stores) ? {} : { stores }),
    ...losses,
  };
  const changed =
    before === undefined ? rows : version === before.version + 1 ? matrix.changed : othersThan(before, rows);
  return changed.length === 0 && Object.keys(news).length === 0 ? undefined : { ...news, rows: changed };
}

/** Finds the changed rows for a viewer who has missed a matrix. */
function othersThan({ rows: known }: RegionMatrix, rows: readonly RegionRow[]): readonly RegionRow[] {
  const seen = new Set(known);
  return rows.filter((row) => !seen.has(row));
}

function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}
