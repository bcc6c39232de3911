// The addresses of the Data page: `#/data/KEY` for a raw key, `#/data/in:NAME:KEY` in a collection. Keys are base64, which has no colon.

/** What the Data page shows. */
export interface DataPlace {
  /** `undefined` for the raw keys. */
  readonly collection: string | undefined;
  /** The opened key, as base64. */
  readonly key?: string | undefined;
}

const emptyKey = '-';

/** The place that the rest of an address names. */
export function placeOf(rest: string): DataPlace {
  const [, collection, key = rest] = /^in:(.+):([^:]*)$/s.exec(rest) ?? [];
  return { collection, key: key === '' ? undefined : key === emptyKey ? '' : key };
}

/** The address of a place. */
export function linkTo({ collection, key }: DataPlace): string {
  const opened = key === '' ? emptyKey : encodeURIComponent(key ?? '');
  return `#/data/${collection === undefined ? '' : `in:${encodeURIComponent(collection)}:`}${opened}`;
}
