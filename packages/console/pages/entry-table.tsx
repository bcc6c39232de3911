import type { FieldView, PairView } from '../src/api/data.ts';
import { visibleText } from '../src/visible-text.ts';
import { fromBase64, labelOf, labelOfBeginning } from './byte-text.ts';
import { useCellFocus } from './cell-focus.ts';
import { Column } from './column.tsx';
import type { DataPlace } from './data-place.ts';
import { type DataAddress, useDataAddress } from './data-view.ts';
import { type Columns, titleOfField } from './entry-columns.tsx';
import { type KeyFormat, nameOfKey } from './key-format.tsx';
import { bytes, moment, span } from './quantity.ts';

interface TableProps {
  readonly pairs: readonly PairView[];
  readonly place: DataPlace;
  /** The format in which keys are typed, and so shown. */
  readonly format: KeyFormat;
}

const byKey = { sort: undefined, sortByValue: false };
const byValue = { sort: undefined, sortByValue: true };
const keyboardHint = <caption class="hidden-text">The arrow keys move within this table.</caption>;

/** Lists raw keys with the beginnings of their values. */
export function PairTable({ format, pairs, place }: TableProps) {
  const { linkToPlace } = useDataAddress();
  return (
    <div class="scroll raw-pairs">
      <table class="pairs" {...useCellFocus()}>
        {keyboardHint}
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
              <KeyCell {...{ format, linkToPlace, pair, place }} />
              <td>{previewOf(pair)}</td>
              <td class="number">{bytes(pair.valueBytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface EntryTableProps extends TableProps {
  readonly columns: Columns;
  /** Whether the cluster can sort by anything but the key. */
  readonly canSort: boolean;
  readonly onField: (pair: PairView, name: string) => void;
}

/** Lists the entries of a collection, with a column for each field of its documents. */
export function EntryTable({ canSort, columns, format, onField, pairs, place }: EntryTableProps) {
  const address = useDataAddress();
  const { linkToPlace, view } = address;
  const names = columns.shown;
  const hasFields = columns.all.length > 0;
  const hasValues = !hasFields || (names.length === 0 && pairs.some(({ fields }) => fields === undefined));
  const hasExpiry = pairs.some(({ expiresAtMs }) => expiresAtMs !== undefined);
  // An index with `each` may list an entry once for each element.
  const seen = new Map<string, number>();
  const identityOf = ({ key }: PairView): string => `${key} ${seen.set(key, (seen.get(key) ?? 0) + 1).get(key)}`;
  return (
    <div class="scroll entries">
      <table {...useCellFocus()}>
        {keyboardHint}
        <thead>
          <tr>
            <SortColumn title="Key" by={byKey} address={address} isEnabled={view.index === undefined} />
            {names.map((name) => (
              <SortColumn
                key={name}
                title={titleOfField(name)}
                by={{ ...byKey, sort: name }}
                address={address}
                isEnabled={canSort && (name === view.sort || hasOrder(pairs, name))}
              />
            ))}
            {hasValues && <SortColumn title="Value" by={byValue} address={address} isEnabled={canSort} />}
            {hasExpiry && <Column title="Expires" />}
            <Column title="Size" kind="number" />
          </tr>
        </thead>
        <tbody>
          {pairs.map((pair) => (
            <tr key={identityOf(pair)} class={pair.key === place.key ? 'chosen' : undefined}>
              <KeyCell {...{ format, linkToPlace, pair, place }} />
              {pair.fields === undefined || !hasFields ? (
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
  );
}

/** Whether sorting by a field could change the order of these rows. */
function hasOrder(pairs: readonly PairView[], name: string): boolean {
  const cells = pairs.flatMap(({ fields = [] }) =>
    fields.filter((field) => field.name === name && field.type !== 'null'),
  );
  return cells.length === 0 || cells.some(({ isUnordered }) => !isUnordered);
}

interface SortColumnProps {
  readonly title: string;
  readonly by: Pick<DataAddress['view'], 'sort' | 'sortByValue'>;
  readonly address: DataAddress;
  readonly isEnabled: boolean;
}

/** A click sorts by the column, a second one downwards, and a third one by the keys again. */
function SortColumn({ address: { select, view }, by, isEnabled, title }: SortColumnProps) {
  const isSorted = isEnabled && view.sort === by.sort && view.sortByValue === by.sortByValue;
  const sort = (): void => {
    if (!isSorted) select({ ...by, order: 'ascending' });
    else select(view.order === 'ascending' ? { order: 'descending' } : { ...byKey, order: 'ascending' });
  };
  return (
    <th scope="col" class="field" aria-sort={isSorted ? view.order : undefined}>
      <button
        type="button"
        tabIndex={-1}
        title={isEnabled ? 'Sort by this column' : undefined}
        aria-disabled={!isEnabled}
        onClick={() => isEnabled && sort()}
      >
        {title}
      </button>
    </th>
  );
}

interface KeyCellProps extends Omit<TableProps, 'pairs'>, Pick<DataAddress, 'linkToPlace'> {
  readonly pair: PairView;
}

function KeyCell({ format, linkToPlace, pair, place }: KeyCellProps) {
  return (
    <th scope="row">
      <a href={linkToPlace({ collection: place.collection, key: pair.key })} tabIndex={-1} data-key={pair.key}>
        {visibleText(nameOfKey(pair, format))}
      </a>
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
    <td class={`field of-${field?.type ?? 'none'}${field === undefined ? '' : shapeOf(field)}`}>
      <button
        type="button"
        tabIndex={-1}
        title={field?.text}
        aria-label={field ? undefined : `no ${name}`}
        onClick={onOpen}
      >
        <span>{field?.text}</span>
      </button>
    </td>
  );
}

/** A random identifier is known by its beginning, and leaves its room to sentences, which get a second line. A value of Temporal is known by its end. */
function shapeOf({ text, type }: FieldView): string {
  if (type !== 'string') return text.startsWith('Temporal.') ? ' whole' : '';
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
