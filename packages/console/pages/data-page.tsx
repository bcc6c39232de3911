import { useEffect, useRef, useState } from 'preact/hooks';
import type { DataKinds, DataPage } from '../src/api/data.ts';
import { go } from './address.ts';
import { type DataPlace, placeOf } from './data-place.ts';
import { useDataAddress } from './data-view.ts';
import { FilterBar } from './filter-bar.tsx';
import { IndexBar, useIndexes } from './index-bar.tsx';
import { formatOfKeys, type KeyFormat, KeyFormatSelect, keyExamples } from './key-format.tsx';
import { useKeyList } from './key-list.ts';
import { KeyListing } from './key-listing.tsx';
import { ElsewhereHint, KeySpaceBar } from './key-space-bar.tsx';
import type { PageProps } from './page.ts';
import { linkToQueue } from './queue-place.ts';
import { useRead } from './read.ts';
import { SearchInput } from './search-input.tsx';
import { Sizes } from './size-table.tsx';
import { ChosenKey, ValueEditor } from './value-editor.tsx';
import { ReadNotice } from './view.tsx';

/** The page that lists raw keys and the entries of collections, and shows and changes their values. */
export function DataBrowser({ rest }: PageProps) {
  const place = placeOf(rest);
  const [isEmpty, setEmpty] = useState(false);
  const browsing = { place, onRawKeys: setEmpty };
  return (
    <div class="data-page">
      <KeySpaceBar collection={place.collection} isEmptyEntrance={rest === '' && isEmpty} />
      <Sizes />
      <div>
        {place.collection === undefined ? (
          <KeyBrowser {...browsing} kinds={{}} />
        ) : (
          <CollectionBrowser key={place.collection} {...browsing} />
        )}
      </div>
    </div>
  );
}

interface KeyBrowserProps {
  readonly place: DataPlace;
  /** Hears whether the raw keys are listed, and there is none. */
  readonly onRawKeys: (isEmpty: boolean) => void;
}

function CollectionBrowser(props: KeyBrowserProps) {
  const kinds = useRead<DataKinds>('api/data/kinds', { in: props.place.collection });
  if (kinds.value === undefined) return <ReadNotice reading={kinds} what="the collection" />;
  return <KeyBrowser {...props} kinds={kinds.value} />;
}

function KeyBrowser({ kinds, place, onRawKeys }: KeyBrowserProps & { readonly kinds: DataKinds }) {
  const { collection, key: chosen } = place;
  const { linkToPlace, view } = useDataAddress();
  const format = view.as ?? formatOfKeys(kinds);
  const indexes = useIndexes(collection);
  const isBuilding = indexes.value?.indexes.some(({ done, name }) => name === view.index && done !== undefined);
  const list = useKeyList({ collection, format, isReady: !isBuilding, view });
  const page = list.page.value;
  // What may be changed is the same for all pages, and an open editor must not turn read-only while one loads.
  const lastPage = useRef<DataPage | undefined>(undefined);
  lastPage.current = page ?? lastPage.current;
  const { isEditable = false, queue } = lastPage.current ?? {};
  const isRawStart = collection === undefined && page !== undefined && view.cursor === undefined;
  const hasNoRawKeys = isRawStart && list.prefix === '' && page.pairs.length === 0;
  useEffect(() => onRawKeys(hasNoRawKeys), [hasNoRawKeys]);
  const [isNew, setNew] = useState(false);
  useEffect(() => {
    if (chosen !== undefined) setNew(false);
  }, [chosen]);
  const closeKey = (): void => go(linkToPlace({ collection }));
  const openNew = (): void => {
    if (chosen !== undefined) closeKey();
    // The user may have chosen to keep the draft of the opened key.
    setNew(chosen === undefined || location.hash === linkToPlace({ collection }));
  };
  const editing = { collection, isEditable, values: kinds.values };
  return (
    <>
      {queue !== undefined && (
        <p class="notice">
          These are the internal records of a queue, so they are read-only. Its jobs can be changed on{' '}
          <a href={linkToQueue({ queue })}>the page of the queue {queue}</a>.
        </p>
      )}
      {collection !== undefined && <IndexBar reading={indexes} />}
      <div class="controls range">
        <RangeFields format={format} isCollection={collection !== undefined} />
        {isEditable && (
          <button type="button" onClick={openNew}>
            New key
          </button>
        )}
      </div>
      {collection !== undefined && <FilterBar />}
      {isRawStart && list.prefix && page.pairs[0]?.key !== list.prefix && <ElsewhereHint name={list.prefix} />}
      {isNew && <ValueEditor {...editing} keyFormat={format} onClose={() => setNew(false)} />}
      {chosen !== undefined && <ChosenKey key={chosen} {...editing} name={chosen} onClose={closeKey} />}
      {isBuilding ? (
        <p class="notice" role="status">
          The index {view.index} is still being built. Its entries appear here as soon as it is ready.
        </p>
      ) : (
        <KeyListing {...{ format, isEditable, kinds, list, place }} />
      )}
    </>
  );
}

function RangeFields({ format, isCollection }: { readonly format: KeyFormat; readonly isCollection: boolean }) {
  const { select, view } = useDataAddress();
  return (
    <>
      <SearchInput
        label="Keys that begin with"
        disabled={view.index !== undefined}
        placeholder={keyExamples[format]}
        value={view.index === undefined ? view.prefix : ''}
        onInput={(prefix, options) => select({ prefix }, options)}
      />
      <KeyFormatSelect format={format} hasTuples={isCollection} onChange={(as) => select({ as })} />
      {isCollection && (
        <label>
          Order
          <select
            value={view.order}
            onChange={(event) => select({ order: event.currentTarget.value as typeof view.order })}
          >
            <option value="ascending">ascending</option>
            <option value="descending">descending</option>
          </select>
        </label>
      )}
    </>
  );
}
