import { useEffect, useRef, useState } from 'preact/hooks';
import type { DataKinds, DataPage, FieldType, PairView } from '../src/api/data.ts';
import type { DataPlace } from './data-place.ts';
import { type ListView, useDataAddress } from './data-view.ts';
import { ColumnChoice, useColumns } from './entry-columns.tsx';
import { EntryCount, ListAge, Pager } from './entry-pager.tsx';
import { EntryTable, PairTable } from './entry-table.tsx';
import { FieldEditor, type OpenedField } from './field-editor.tsx';
import type { KeyFormat } from './key-format.tsx';
import type { KeyList } from './key-list.ts';
import { Notice } from './notice.tsx';
import { ReadNotice } from './view.tsx';

interface KeyListingProps {
  readonly place: DataPlace;
  readonly kinds: DataKinds;
  readonly format: KeyFormat;
  readonly list: KeyList;
  readonly isEditable: boolean;
}

/** One page of keys with its count and the ways to other pages. The headings stay while rows load, so that they keep the focus. */
export function KeyListing({ format, isEditable, kinds, list, place }: KeyListingProps) {
  const { view } = useDataAddress();
  const [cell, setCell] = useState<OpenedField | undefined>(undefined);
  const { collection } = place;
  const { state, value: page } = list.page;
  const pairs = page?.pairs ?? [];
  const columns = useColumns(pairs, kinds.fields ?? []);
  const listing = useFocusOnClosedKey(place.key);
  const table = { format, pairs, place };
  const openField = (pair: PairView, name: string): void =>
    setCell({ pair, name, usualType: usualTypeOf(pairs, name) });
  return (
    <section ref={listing} class="listing" data-state={state} aria-label="Keys">
      <Notice role="status" text={page?.warning ?? ''} />
      <div class="listing-bar">
        {collection !== undefined && <EntryCount list={list} />}
        <ListAge list={list} />
        {collection !== undefined && <ColumnChoice columns={columns} />}
        <Pager list={list} />
      </div>
      <div class="listing-state">
        <ReadNotice reading={list.page} what={collection === undefined ? 'the keys' : 'the entries'} />
      </div>
      <div class="view" data-state={state}>
        {collection === undefined ? (
          <PairTable {...table} />
        ) : (
          <EntryTable {...table} columns={columns} canSort={page?.isNumbered ?? true} onField={openField} />
        )}
      </div>
      {remarksOn(list, view).map((text) => (
        <p key={text} class="soft remark">
          {text}
        </p>
      ))}
      {collection !== undefined && cell !== undefined && (
        <FieldEditor {...{ ...cell, collection, isEditable }} onClose={() => setCell(undefined)} />
      )}
    </section>
  );
}

function remarksOn({ page: { error, value } }: KeyList, view: ListView): string[] {
  const isSorted = view.sort !== undefined || view.sortByValue;
  const remarks = [
    value?.pairs.length === 0 && emptinessOf(value, view),
    isSorted && error?.status === 504 && 'Sorting reads all selected entries. A prefix or an index selects fewer.',
  ];
  return remarks.filter((text) => text !== false);
}

function emptinessOf({ isNumbered }: DataPage, { cursor, page }: ListView): string {
  const isFirst = cursor === undefined && (page === 1 || !isNumbered);
  return isFirst
    ? 'There are no such keys.'
    : 'This page has no keys. The list has become shorter, or never was so long.';
}

function usualTypeOf(pairs: readonly PairView[], name: string): FieldType {
  const fields = pairs.flatMap(({ fields = [] }) => fields);
  return fields.find((field) => field.name === name && field.type !== 'null')?.type ?? 'string';
}

/** When the editor of a key closes, the focus and the view return to the key's row, or to the table if the row is gone. */
function useFocusOnClosedKey(key: string | undefined) {
  const listing = useRef<HTMLElement>(null);
  const opened = useRef(key);
  useEffect(() => {
    // The editor of a new key may have taken the place, and the focus.
    if (key === undefined && opened.current !== undefined && !document.activeElement?.closest('.editor')) {
      const find = (selector: string) => listing.current?.querySelector<HTMLElement>(selector);
      (find(`[data-key="${CSS.escape(opened.current)}"]`) ?? find('table [tabindex="0"]'))?.focus();
    }
    opened.current = key;
  }, [key]);
  return listing;
}
