import type { Pair } from '@flotilla/client';

/** Gathers pairs into pages, by default each small enough to be printed at once or written in one transaction. */
export async function* pairPages<One extends Pair>(
  pairs: AsyncIterable<One> | Iterable<One>,
  { fullBytes, maxPairs } = { fullBytes: 1024 * 1024, maxPairs: 1_024 },
): AsyncGenerator<readonly One[]> {
  let page: One[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    page.push(pair);
    bytes += pair.key.length + pair.value.length;
    if (page.length < maxPairs && bytes < fullBytes) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}
