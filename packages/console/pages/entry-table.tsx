import { useState } from 'preact/hooks';
import type { FieldView, PairView } from '../src/api/data.ts';
import { visibleText } from '../src/visible-text.ts';
import { fromBase64, labelOf, labelOfBeginning } from './byte-text.ts';
import { Column } from './column.tsx';
import { type DataPlace, linkTo } from './data-place.ts';
import { type KeyFormat, nameOfKey } from './key-format.tsx';
import type { KeySearch } from './key-list.ts';
import { bytes, moment, span } from './quantity.ts';

interface TableProps {
  readonly pairs: readonly PairView[];
  readonly place: DataPlace;
  /** The format in which keys are typed, and so shown. */
  readonly format: KeyFormat;
}

/** Documents that are used as maps have other names in each row. */
const mostColumns = 50;

/** Lists raw keys with the beginnings of their values. */
export function PairTable({ format, pairs, place }: TableProps) {
  return (
    <div class="scroll">
      <table class="pairs">
        <thead>
          <tr>
            <Column title="Key" />
            <Column title="Value" />
            <Column title="Size" kind="number" />
          </tr>
        </thead>
        <tbody>
          {pairs.map((pair) => (
            <tr key={pair.key} class={pair.key === place.key ? 'chosen' : undefined}>
              <KeyCell format={format} pair={pair} place={place} />
              <td>{previewOf(pair)}</td>
              <td class="number">{bytes(pair.valueBytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

type Order = Pick<KeySearch, 'column' | 'isReversed'>;

/** The order of a table, and who hears of another one. */
export interface Sorting {
  readonly order: Order;
  readonly onOrder: (order: Order) => void;
}

interface EntryTableProps extends TableProps, Sorting {
  readonly onField: (pair: PairView, name: string) => void;
}

/** Lists the entries of a collection, with a column for each field of its documents. */
export function EntryTable({ format, onField, onOrder, order, pairs, place }: EntryTableProps) {
  const allNames = [...new Set(pairs.flatMap(({ fields = [] }) => fields.map(({ name }) => name)))];
  const [hidden, setHidden] = useState<readonly string[]>([]);
  const columns = allNames.slice(0, mostColumns);
  const names = columns.filter((name) => !hidden.includes(name));
  const hasValues = columns.length === 0 || (names.length === 0 && pairs.some(({ fields }) => fields === undefined));
  const hasExpiry = pairs.some(({ expiresAtMs }) => expiresAtMs !== undefined);
  return (
    <>
      {columns.length > 1 && <ColumnChoice names={columns} hidden={hidden} onChange={setHidden} />}
      {allNames.length > columns.length && (
        <p class="soft">Only the first {mostColumns} fields have a column. A key opens its whole value.</p>
      )}
      <div class="scroll entries">
        <table>
          <thead>
            <tr>
              <Column title="Key" />
              {names.map((name) => (
                <FieldColumn key={name} name={name} order={order} onOrder={onOrder} />
              ))}
              {hasValues && <Column title="Value" />}
              {hasExpiry && <Column title="Expires" />}
              <Column title="Size" kind="number" />
            </tr>
          </thead>
          <tbody>
            {pairs.map((pair, at) => (
              // An index with `each` lists an entry once for each element.
              <tr key={`${at} ${pair.key}`} class={pair.key === place.key ? 'chosen' : undefined}>
                <KeyCell format={format} pair={pair} place={place} />
                {pair.fields === undefined || columns.length === 0 ? (
                  <td class="value" colSpan={names.length || 1}>
                    <span>{previewOf(pair)}</span>
                  </td>
                ) : (
                  <>
                    {names.map((name) => (
                      <FieldCell
                        key={name}
                        field={pair.fields?.find((each) => each.name === name)}
                        name={name}
                        onOpen={() => onField(pair, name)}
                      />
                    ))}
                    {hasValues && <td />}
                  </>
                )}
                {hasExpiry && <ExpiryCell atMs={pair.expiresAtMs} />}
                <td class="number fact">{bytes(pair.valueBytes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}

/** A click sorts by the field, a second one downwards, and a third one ends the sorting. */
function FieldColumn({ name, onOrder, order: { column, isReversed } }: Sorting & { readonly name: string }) {
  const isSorted = column === name;
  const next = { column: isSorted && isReversed ? undefined : name, isReversed: isSorted && !isReversed };
  return (
    <th scope="col" class="field" aria-sort={isSorted ? (isReversed ? 'descending' : 'ascending') : undefined}>
      <button type="button" title="Sort by this field" onClick={() => onOrder(next)}>
        {visibleText(name) || '""'}
      </button>
    </th>
  );
}

interface ColumnChoiceProps {
  readonly names: readonly string[];
  readonly hidden: readonly string[];
  readonly onChange: (hidden: readonly string[]) => void;
}

function ColumnChoice({ hidden, names, onChange }: ColumnChoiceProps) {
  const toggle = (name: string): void =>
    onChange(hidden.includes(name) ? hidden.filter((each) => each !== name) : [...hidden, name]);
  return (
    <details class="columns soft">
      <summary>Columns{hidden.length > 0 && `, ${hidden.length} hidden`}</summary>
      {names.map((name) => (
        <label key={name}>
          <input type="checkbox" checked={!hidden.includes(name)} onChange={() => toggle(name)} />
          {visibleText(name) || '""'}
        </label>
      ))}
    </details>
  );
}

function KeyCell({ format, pair, place }: Omit<TableProps, 'pairs'> & { readonly pair: PairView }) {
  return (
    <th scope="row">
      <a href={linkTo({ collection: place.collection, key: pair.key })}>{visibleText(nameOfKey(pair, format))}</a>
      {format === 'tuple' && pair.tuple === undefined && <span class="work"> no tuple</span>}
    </th>
  );
}

interface FieldCellProps {
  readonly field: FieldView | undefined;
  readonly name: string;
  readonly onOpen: () => void;
}

function FieldCell({ field, name, onOpen }: FieldCellProps) {
  return (
    <td class={`field of-${field?.type ?? 'none'}${field?.type === 'string' ? shapeOf(field.text) : ''}`}>
      <button type="button" title={field?.text} aria-label={field ? undefined : `no ${name}`} onClick={onOpen}>
        <span>{field?.text}</span>
      </button>
    </td>
  );
}

/** A random identifier is known by its beginning, and leaves its room to sentences, which get a second line. */
function shapeOf(text: string): string {
  if (/^[\w-]{32,}$/.test(text)) return ' identifier';
  return text.length > 24 && /\s/.test(text) ? ' prose' : '';
}

function ExpiryCell({ atMs }: { readonly atMs: number | undefined }) {
  return (
    <td class="fact" title={atMs === undefined ? undefined : moment(atMs)}>
      {atMs === undefined ? 'never' : `in ${span(atMs - Date.now())}`}
    </td>
  );
}

function previewOf({ structured, value, valueBytes }: PairView): string {
  const beginning = fromBase64(value);
  return visibleText(structured ?? (beginning.length < valueBytes ? labelOfBeginning(beginning) : labelOf(beginning)));
}
