import { useEffect, useState } from 'preact/hooks';
import type { RegionRow, RegionSearch } from '../src/api/regions.ts';
import { counted } from './quantity.ts';
import { useRead } from './read.ts';
import type { Reading } from './reading.ts';

/** A search reads from every collection, so it waits for a pause in the typing. */
const typingPauseMs = 250;
/** Regions split and merge while their search is shown. */
const searchEveryMs = 10_000;

/** Asks the node where a key lies. The page cannot tell by itself, as it has only shortened bounds. */
export function useRegionSearch(text: string): Reading<RegionSearch> {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), typingPauseMs);
    return () => clearTimeout(timer);
  }, [text]);
  const isEnabled = text !== '' && text === settled;
  return useRead<RegionSearch>('api/regions/search', { text }, { isEnabled, everyMs: searchEveryMs });
}

/** The rows that a search finds, and a sentence for each thing that its text was taken for. */
export function foundRows(
  rows: readonly RegionRow[],
  text: string,
  search: RegionSearch | undefined,
): { readonly rows: readonly RegionRow[]; readonly sentences: readonly string[] } {
  if (text === '') return { rows, sentences: [] };
  const named = rows.filter(({ id, keys }) => [String(id), keys].includes(text.trim()));
  const isAnswered = search !== undefined && !(search.isGuess && named.length > 0);
  if (!isAnswered) return { rows: named, sentences: [] };
  const ids = new Set([...named.map(({ id }) => id), ...search.matches.flatMap(({ regionIds }) => regionIds)]);
  const sentences = search.matches.map(({ regionIds, what }) => {
    return regionIds.length === 1
      ? `Region ${regionIds[0]} holds ${what}.`
      : `${counted(regionIds.length, 'region')} hold ${what}.`;
  });
  if (!search.isComplete) sentences.push('Some regions have not answered, so the key may lie elsewhere too.');
  else if (search.isGuess)
    sentences.push('No such key was found. For the place of a key in a collection, type COLLECTION/KEY.');
  return { rows: rows.filter(({ id }) => ids.has(id)), sentences };
}
