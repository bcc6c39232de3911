// The addresses of the Data page: `#/data/KEY` for a raw key, `#/data/in:NAME:KEY` in a collection. Keys are base64, which has no colon.
// `#/data/raw:` lists the raw keys, and `#/data` leads to where the data are.

/** What the Data page shows. */
export interface DataPlace {
  /** `undefined` for the raw keys. */
  readonly collection: string | undefined;
  /** The opened key, as base64. */
  readonly key?: string | undefined;
}

const emptyKey = '-';
const rawKeys = 'raw:';

/** The place that the rest of an address names. */
export function placeOf(rest: string): DataPlace {
  if (rest === rawKeys) return { collection: undefined };
  const [, collection, key = rest] = /^in:(.+):([^:]*)$/s.exec(rest) ?? [];
  return { collection, key: key === '' ? undefined : key === emptyKey ? '' : key };
}

/** The address of a place. */
export function linkTo({ collection, key }: DataPlace): string {
  if (collection === undefined && key === undefined) return `#/data/${rawKeys}`;
  const opened = key === '' ? emptyKey : encodeURIComponent(key ?? '');
  return `#/data/${collection === undefined ? '' : `in:${encodeURIComponent(collection)}:`}${opened}`;
}
