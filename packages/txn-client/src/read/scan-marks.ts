import { compareKeys, isReservedKey, isReservedRange } from '@flotilla/region';
import type { ReadRange } from '../table/reserved-keys.ts';
import type { ScanAnswer } from './range-scan.ts';

/**
 * Where the answers to a transaction's scans have ended, and how many rows the stores have passed for each. The check of a range passes those
 * rows again. A region may have millions, which no single request could check in time.
 */
export class ScanMarks {
  /** The rows of all answers. */
  rows = 0;
  readonly #marks: { readonly key: Uint8Array; readonly rows: number }[] = [];

  note({ examined, response: { pairs, resumeKey } }: ScanAnswer): void {
    const rows = examined ?? pairs.length;
    const last = resumeKey.length > 0 ? resumeKey : pairs.at(-1)?.key;
    this.rows += rows;
    // The key itself would keep its whole answer alive.
    if (last !== undefined) this.#marks.push({ key: Uint8Array.from(last), rows });
  }

  /** Ranges that cover the same keys as the given ones, and each have about `rows` rows at most. */
  cut(ranges: readonly ReadRange[], rows: number): ReadRange[] {
    const marks = this.#marks.sort((one, other) => compareKeys(one.key, other.key));
    const cuts: Uint8Array[] = [];
    let sum = 0;
    for (const mark of marks) {
      sum += mark.rows;
      if (sum < rows) continue;
      cuts.push(mark.key);
      sum = 0;
    }
    return ranges.flatMap(({ end, start }) => {
      // A range of transactional keys jumps over those of collections, and a piece among those would not.
      const isReserved = end !== undefined && isReservedRange(start, end);
      const inner = cuts
        .filter((key) => isReservedKey(key) === isReserved)
        .filter((key) => compareKeys(start, key) < 0 && (end === undefined || compareKeys(key, end) < 0));
      return [start, ...inner].map((from, at) => ({ start: from, end: inner[at] ?? end }));
    });
  }
}
