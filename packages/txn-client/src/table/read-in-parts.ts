import type { BytePair } from './byte-pair.ts';

const firstPartKeys = 32;
const maxPartKeys = 256;
const partBytes = 8 * 1024 * 1024;

/** Reads the keys of items for a caller who keeps no value. A part has about `partBytes`, if its values are as large as those before. */
export async function* readInParts<Item extends { readonly key: Uint8Array }>(
  items: readonly Item[],
  read: (keys: readonly Uint8Array[]) => Promise<readonly (BytePair | undefined)[]>,
): AsyncGenerator<readonly [Item, BytePair | undefined]> {
  for (let from = 0, size = firstPartKeys; from < items.length;) {
    const part = items.slice(from, from + size);
    const pairs = await read(part.map(({ key }) => key));
    const bytes = pairs.reduce((sum, pair) => sum + (pair?.value.length ?? 0), 0);
    from += size;
    size = Math.min(maxPartKeys, Math.ceil((size * partBytes) / bytes));
    for (const [at, item] of part.entries()) yield [item, pairs[at]];
  }
}
