// How the Data page shows a key space. All of it stands in the address, behind the place that data-place.ts describes.
import { type Field, field, type GoOptions, useAddress, type ViewOf } from './address.ts';
import { type DataPlace, linkTo } from './data-place.ts';
import type { KeyFormat } from './key-format.tsx';

const keyFormat: Field<KeyFormat | undefined> = {
  ...field.optional(),
  read: ([text]) => (['text', 'hex', 'tuple'] as const).find((format) => format === text),
};

const fields = {
  /** The beginning of the keys, as it was typed. An index overrides it. */
  prefix: field.text(),
  /** Without it, the collection's keys decide. */
  as: keyFormat,
  index: field.optional(),
  /** The first fields of the index, as they were typed. */
  lookup: field.list(),
  where: field.list(),
  /** The name of the field by which the entries are sorted. */
  sort: field.optional(),
  /** Sorts by the whole value instead. */
  sortByValue: field.flag(),
  order: field.oneOf(['ascending', 'descending']),
  /** The names of the hidden columns. */
  hide: field.list(),
  page: field.positive(),
  /** Takes the place of `page` where pages have no numbers. */
  cursor: field.optional(),
};

/** The selection, the order, the columns and the page. */
export type ListView = ViewOf<typeof fields>;

/** The view in the address, and the ways to another one. */
export interface DataAddress {
  readonly view: ListView;
  /** Changes the columns or the page. */
  readonly setView: (change: Partial<ListView>, options?: GoOptions) => void;
  /** Changes the selection or the order, which leads to the first page. */
  readonly select: (change: Partial<ListView>, options?: GoOptions) => void;
  /** The address of the same view with a key opened or closed. */
  readonly linkToPlace: (place: DataPlace) => string;
}

/** Keeps the view of the Data page in the address. */
export function useDataAddress(): DataAddress {
  const address = useAddress(fields);
  return {
    view: address.view,
    setView: address.setView,
    select: (change, options) => address.setView({ ...change, page: 1, cursor: undefined }, options),
    linkToPlace: (place) => address.linkTo({}, linkTo(place)),
  };
}
