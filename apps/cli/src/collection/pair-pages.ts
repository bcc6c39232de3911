import type { Pair } from '@flotilla/client';

const maxPagePairs = 1_024;
const fullPageBytes = 1024 * 1024;

/** Gathers pairs into pages, each small enough to be printed at once or written in one transaction. */
export async function* pairPages(pairs: AsyncIterable<Pair> | Iterable<Pair>): AsyncGenerator<readonly Pair[]> {
  let page: Pair[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    page.push(pair);
    bytes += pair.key.length + pair.value.length;
    if (page.length < maxPagePairs && bytes < fullPageBytes) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}
