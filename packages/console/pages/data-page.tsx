import { useEffect, useState } from 'preact/hooks';
import type { DataValue, PairView } from '../src/api/data.ts';
import { useAnswer } from './answer.ts';
import { fromBase64, labelOf, labelOfBeginning } from './byte-text.ts';
import { Column } from './column.tsx';
import { type DataPlace, linkTo, placeOf } from './data-place.ts';
import { IndexBar } from './index-bar.tsx';
import { type KeyFormat, KeyFormatSelect, keyExamples, nameOfKey } from './key-format.tsx';
import { type Lookup, useKeyList } from './key-list.ts';
import { ElsewhereHint, KeySpaceBar } from './key-space-bar.tsx';
import { Notice } from './notice.tsx';
import type { PageProps } from './page.ts';
import { bytes, moment, span } from './quantity.ts';
import { Sizes } from './size-table.tsx';
import { type EditOutcome, ValueEditor } from './value-editor.tsx';

/** The page that lists raw keys and the keys of collections by prefix, and shows their values. */
export function DataBrowser({ rest }: PageProps) {
  const place = placeOf(rest);
  const [round, setRound] = useState(0);
  const [isEmpty, setEmpty] = useState(false);
  return (
    <>
      <KeySpaceBar collection={place.collection} isEmptyEntrance={rest === '' && isEmpty} round={round} />
      <Sizes />
      <KeyBrowser
        key={place.collection ?? ''}
        place={place}
        round={round}
        onChange={() => setRound(round + 1)}
        onRawKeys={setEmpty}
      />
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

function KeyBrowser({ place, round, onChange, onRawKeys }: KeyBrowserProps) {
  const { collection, key: chosen } = place;
  const [typed, setTyped] = useState('');
  const [format, setFormat] = useState<KeyFormat>('text');
  const [lookup, setLookup] = useState<Lookup | undefined>(undefined);
  const { page, failure, showMore } = useKeyList(collection, typed, format, round, lookup);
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
      {collection !== undefined && <IndexBar collection={collection} lookup={lookup} onChange={setLookup} />}
      <div class="controls">
        <label>
          Keys that begin with
          <input
            type="search"
            disabled={lookup !== undefined}
            placeholder={keyExamples[format]}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
        <KeyFormatSelect format={format} hasTuples={collection !== undefined} onChange={setFormat} />
        {isEditable && (
          <button type="button" onClick={() => setNew(true)}>
            New key
          </button>
        )}
      </div>
      <Notice role="status" text={failure || news} />
      {isRawKeyMissing && <ElsewhereHint name={page.prefix} />}
      {isNew && <ValueEditor {...editing} pair={undefined} keyFormat={page?.pairs[0]?.tuple ? 'tuple' : format} />}
      {chosen !== undefined && !isNew && <ChosenKey key={`${chosen} ${round}`} {...editing} name={chosen} />}
      {page === undefined && failure === '' && <p class="soft">Asking the cluster …</p>}
      {page !== undefined && <PairTable pairs={page.pairs} place={place} />}
      {page?.hasMore && (
        <button type="button" onClick={showMore}>
          Show more
        </button>
      )}
    </>
  );
}

function PairTable({ pairs, place }: { readonly pairs: readonly PairView[]; readonly place: DataPlace }) {
  if (pairs.length === 0) return <p class="soft">There are no such keys.</p>;
  const { collection } = place;
  return (
    <div class="scroll">
      <table class={collection === undefined ? 'pairs' : 'pairs entries'}>
        <thead>
          <tr>
            <Column title="Key" />
            <Column title="Value" />
            {collection !== undefined && (
              <>
                <Column title="Version" kind="version" />
                <Column title="Expires" kind="expiry" />
              </>
            )}
            <Column title="Size" kind="number" />
          </tr>
        </thead>
        <tbody>
          {pairs.map((pair) => (
            <tr key={pair.key} class={pair.key === place.key ? 'chosen' : undefined}>
              <th scope="row">
                <a href={linkTo({ collection, key: pair.key })}>{nameOfKey(pair)}</a>
              </th>
              <td>{pair.structured ?? previewOf(fromBase64(pair.value), pair.valueBytes)}</td>
              {collection !== undefined && <EntryCells pair={pair} />}
              <td class="number">{bytes(pair.valueBytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function EntryCells({ pair: { expiresAtMs, version } }: { readonly pair: PairView }) {
  return (
    <>
      <td class="version">
        <code>{version}</code>
      </td>
      <td title={expiresAtMs === undefined ? undefined : moment(expiresAtMs)}>
        {expiresAtMs === undefined ? 'never' : `in ${span(expiresAtMs - Date.now())}`}
      </td>
    </>
  );
}

function previewOf(beginning: Uint8Array, valueBytes: number): string {
  return beginning.length < valueBytes ? labelOfBeginning(beginning) : labelOf(beginning);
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
