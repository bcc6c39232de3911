import { useRef } from 'preact/hooks';
import type { PairView } from '../src/api/data.ts';
import { visibleText } from '../src/visible-text.ts';
import { useDataAddress } from './data-view.ts';

/** Documents that are used as maps have other names in each row. */
const mostColumns = 50;

/** The fields of a collection's table. */
export interface Columns {
  /** The fields that can have a column, hidden ones included. */
  readonly all: readonly string[];
  readonly shown: readonly string[];
  /** Whether the rows have more fields than that. */
  readonly hasMore: boolean;
}

/** The columns for some rows. They keep the order of `usual` on every page, and a table without rows keeps the columns that it had. */
export function useColumns(pairs: readonly PairView[], usual: readonly string[]): Columns {
  const { hide, sort } = useDataAddress().view;
  const found = useRef(usual);
  if (pairs.length > 0) found.current = pairs.flatMap(({ fields = [] }) => fields.map(({ name }) => name));
  const present = new Set([...(sort === undefined ? [] : [sort]), ...found.current]);
  const names = [...new Set([...usual.filter((name) => present.has(name)), ...present])];
  const all = names.filter((name, at) => at < mostColumns || name === sort);
  return { all, shown: all.filter((name) => !hide.includes(name)), hasMore: names.length > all.length };
}

/** The name of a field as a heading. */
export function titleOfField(name: string): string {
  return visibleText(name) || '""';
}

/** Lets the user hide columns. */
export function ColumnChoice({ columns }: { readonly columns: Columns }) {
  const { setView, view } = useDataAddress();
  const { hide } = view;
  const names = [...new Set([...columns.all, ...hide])];
  if (names.length < 2 && hide.length === 0) return null;
  const toggle = (name: string): void =>
    setView({ hide: hide.includes(name) ? hide.filter((each) => each !== name) : [...hide, name] });
  return (
    <details class="columns soft">
      <summary>Columns{hide.length > 0 && `, ${hide.length} hidden`}</summary>
      {names.map((name) => (
        <label key={name}>
          <input type="checkbox" checked={!hide.includes(name)} onChange={() => toggle(name)} />
          {titleOfField(name)}
        </label>
      ))}
      {columns.hasMore && <p>Only the first {mostColumns} fields have a column. A key opens its whole value.</p>}
    </details>
  );
}
