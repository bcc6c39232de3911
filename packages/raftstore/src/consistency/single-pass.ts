import type { Engine, EngineSnapshot, KeyRange } from '@flotilla/engine';
import { compareKeys } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import { pairsPerRead } from '../snapshot/pair-block.ts';

/** What a hash needs of the data at its entry. */
export type HashedData = Pick<EngineSnapshot, 'iterate' | 'close' | 'keptBytes'>;

/**
 * Some ranges as they are at this call, each to be iterated once. A snapshot keeps every replaced value in memory. An iteration keeps
 * only those that it has yet to reach, and all but a few megabytes of them on the disk.
 */
export function beginSinglePass(engine: Engine, ranges: readonly KeyRange[]): HashedData {
  const passes = ranges.map((range) => {
    const pages = engine.iterate(range, pairsPerRead)[Symbol.asyncIterator]();
    // The first request fixes the moment that all pages show. Its failure is told to whoever reads.
    const first = pages.next();
    first.catch(() => {});
    return { first, pages, range };
  });
  return {
    async *iterate({ start }) {
      const pass = passes.find(({ range }) => compareKeys(range.start, start) === 0);
      assert(pass !== undefined, 'a single pass reads the ranges that it began with');
      for (let page = await pass.first; page.done !== true; page = await pass.pages.next()) yield page.value;
    },
    async close() {
      await Promise.allSettled(passes.map(({ pages }) => pages.return?.()));
    },
  };
}
