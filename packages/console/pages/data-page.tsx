import { useEffect, useState } from 'preact/hooks';
import type { DataKinds, DataValue, PairView } from '../src/api/data.ts';
import { useAnswer } from './answer.ts';
import { type DataPlace, linkTo, placeOf } from './data-place.ts';
import { EntryTable, PairTable, type Sorting } from './entry-table.tsx';
import { FieldEditor } from './field-editor.tsx';
import { EntryCount, FilterBar } from './filter-bar.tsx';
import { IndexBar } from './index-bar.tsx';
import { formatOfKeys, type KeyFormat, KeyFormatSelect, keyExamples } from './key-format.tsx';
import { type KeyList, type KeySearch, useKeyList } from './key-list.ts';
import { ElsewhereHint, KeySpaceBar } from './key-space-bar.tsx';
import { Notice } from './notice.tsx';
import type { PageProps } from './page.ts';
import { Sizes } from './size-table.tsx';
import { type EditOutcome, ValueEditor } from './value-editor.tsx';

/** The page that lists raw keys and the keys of collections by prefix, and shows their values. */
export function DataBrowser({ rest }: PageProps) {
  const place = placeOf(rest);
  const [round, setRound] = useState(0);
  const [isEmpty, setEmpty] = useState(false);
  const browsing = { place, round, onChange: () => setRound(round + 1), onRawKeys: setEmpty };
  return (
    <>
      <KeySpaceBar collection={place.collection} isEmptyEntrance={rest === '' && isEmpty} round={round} />
      <Sizes />
      {place.collection === undefined ? (
        <KeyBrowser {...browsing} kinds={{}} />
      ) : (
        <CollectionBrowser key={place.collection} {...browsing} />
      )}
    </>
  );
}

interface KeyBrowserProps {
  readonly place: DataPlace;
  /** Rises with each change. */
  readonly round: number;
  readonly onChange: () => void;
  /** Hears whether the raw keys are listed, and there is none. */
  readonly onRawKeys: (isEmpty: boolean) => void;
}

function CollectionBrowser(props: KeyBrowserProps) {
  const kinds = useAnswer<DataKinds>('api/data/kinds', { in: props.place.collection }, props.round);
  if (kinds === undefined) return <p class="soft">Asking the cluster …</p>;
  // The list says why a collection cannot be read, and asks again.
  return <KeyBrowser {...props} kinds={kinds instanceof Error ? {} : kinds} />;
}

const allKeys = { typed: '', lookup: undefined, where: [], isReversed: false, column: undefined };

function KeyBrowser({ kinds, place, round, onChange, onRawKeys }: KeyBrowserProps & { readonly kinds: DataKinds }) {
  const { collection, key: chosen } = place;
  const [choices, setChoices] = useState<Partial<KeySearch>>({});
  const search: KeySearch = { ...allKeys, collection, format: formatOfKeys(kinds), ...choices };
  const choose = (more: Partial<KeySearch>): void => setChoices((before) => ({ ...before, ...more }));
  const { format, lookup } = search;
  const list = useKeyList(search, round);
  const { page, failure } = list;
  const isEditable = page?.isEditable ?? false;
  const hasNoRawKeys = collection === undefined && page?.prefix === '' && page.pairs.length === 0;
  useEffect(() => onRawKeys(hasNoRawKeys), [hasNoRawKeys]);
  const [isNew, setNew] = useState(false);
  const [news, setNews] = useState('');
  const done = (outcome: EditOutcome): void => {
    setNew(false);
    setNews(outcome === 'left' ? '' : `The key was ${outcome}.`);
    if (chosen !== undefined) location.hash = linkTo({ collection });
    if (outcome !== 'left') onChange();
  };
  const editing = { collection, isEditable, onDone: done };
  const isRawKeyMissing = collection === undefined && page?.prefix && page.pairs[0]?.key !== page.prefix;
  return (
    <>
      {collection !== undefined && (
        <IndexBar collection={collection} lookup={lookup} onChange={(next) => choose({ lookup: next })} />
      )}
      <div class="controls">
        <RangeFields search={search} onChange={choose} />
        {isEditable && (
          <button type="button" onClick={() => setNew(true)}>
            New key
          </button>
        )}
      </div>
      {collection !== undefined && <FilterBar onChange={(where) => choose({ where })} />}
      <Notice role="status" text={failure || news} />
      {isRawKeyMissing && <ElsewhereHint name={page.prefix} />}
      {isNew && <ValueEditor {...editing} pair={undefined} keyFormat={format} values={kinds.values} />}
      {chosen !== undefined && !isNew && <ChosenKey key={`${chosen} ${round}`} {...editing} name={chosen} />}
      {page === undefined && failure === '' && <p class="soft">Asking the cluster …</p>}
      <Listing format={format} list={list} place={place} round={round} order={search} onOrder={choose} />
    </>
  );
}

interface RangeFieldsProps {
  readonly search: KeySearch;
  readonly onChange: (choice: Partial<KeySearch>) => void;
}

function RangeFields({ search: { collection, format, isReversed, lookup, typed }, onChange }: RangeFieldsProps) {
  return (
    <>
      <label>
        Keys that begin with
        <input
          type="search"
          disabled={lookup !== undefined}
          placeholder={keyExamples[format]}
          value={typed}
          onInput={(event) => onChange({ typed: event.currentTarget.value })}
        />
      </label>
      <KeyFormatSelect
        format={format}
        hasTuples={collection !== undefined}
        onChange={(next: KeyFormat) => onChange({ format: next })}
      />
      {collection !== undefined && (
        <label>
          Order
          <select
            value={isReversed ? 'descending' : 'ascending'}
            onChange={(event) => onChange({ isReversed: event.currentTarget.value === 'descending' })}
          >
            <option value="ascending">ascending</option>
            <option value="descending">descending</option>
          </select>
        </label>
      )}
    </>
  );
}

interface ListingProps extends Pick<KeyBrowserProps, 'place' | 'round'>, Sorting {
  readonly format: KeyFormat;
  readonly list: KeyList;
}

function Listing({ format, list: { page, replace, showMore }, onOrder, order, place, round }: ListingProps) {
  const [cell, setCell] = useState<{ readonly pair: PairView; readonly name: string } | undefined>(undefined);
  if (page === undefined) return null;
  const { hasMore, isEditable, pairs } = page;
  const { collection } = place;
  if (pairs.length === 0 && !hasMore) return <p class="soft">There are no such keys.</p>;
  const table = { format, pairs, place };
  const usualTypeOf = (name: string) =>
    pairs.flatMap(({ fields = [] }) => fields).find((field) => field.name === name && field.type !== 'null')?.type;
  return (
    <>
      {collection === undefined ? (
        <PairTable {...table} />
      ) : (
        <>
          <EntryCount page={page} round={round} />
          <EntryTable {...table} order={order} onOrder={onOrder} onField={(pair, name) => setCell({ pair, name })} />
        </>
      )}
      {hasMore && (
        <button type="button" onClick={showMore}>
          Show more
        </button>
      )}
      {collection !== undefined && cell !== undefined && (
        <FieldEditor
          key={`${cell.pair.key} ${cell.name}`}
          {...{ ...cell, collection, isEditable }}
          usualType={usualTypeOf(cell.name) ?? 'string'}
          onChange={(pair) => replace(cell.pair.key, pair)}
          onClose={() => setCell((open) => (open === cell ? undefined : open))}
        />
      )}
    </>
  );
}

interface ChosenKeyProps {
  readonly collection: string | undefined;
  /** The key, as base64. */
  readonly name: string;
  readonly isEditable: boolean;
  readonly onDone: (outcome: EditOutcome) => void;
}

function ChosenKey({ name, ...editing }: ChosenKeyProps) {
  const answer = useAnswer<DataValue>('api/data/value', { in: editing.collection, key: name });
  if (answer === undefined) return null;
  if (answer instanceof Error) return <p class="notice">{answer.message}</p>;
  if (answer.value !== null) return <ValueEditor {...editing} pair={{ ...answer, key: name, value: answer.value }} />;
  return (
    <>
      <p class="notice">This key is gone.</p>
      {editing.collection === undefined && <ElsewhereHint name={name} />}
    </>
  );
}
