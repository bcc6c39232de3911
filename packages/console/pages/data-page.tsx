import { useEffect, useState } from 'preact/hooks';
import type { DataValue, PairView } from '../src/api/data.ts';
import { type ByteFormat, fromBase64, labelOf, labelOfBeginning } from './byte-text.ts';
import { useKeyList } from './key-list.ts';
import type { PageProps } from './page.ts';
import { bytes } from './quantity.ts';
import { get } from './request.ts';
import { type EditOutcome, ValueEditor } from './value-editor.tsx';

/** The page that lists users' keys by prefix and shows their values. */
export function DataBrowser({ rest: chosen }: PageProps) {
  const [typed, setTyped] = useState('');
  const [format, setFormat] = useState<ByteFormat>('text');
  const [round, setRound] = useState(0);
  const { page, failure, showMore } = useKeyList(typed, format, round);
  const isEditable = page?.isEditable ?? false;
  const [isNew, setNew] = useState(false);
  const [news, setNews] = useState('');
  const done = (outcome: EditOutcome): void => {
    setNew(false);
    setNews(outcome === 'left' ? '' : `The key was ${outcome}.`);
    if (chosen !== '') location.hash = '#/data';
    if (outcome !== 'left') setRound(round + 1);
  };
  return (
    <>
      <div class="controls">
        <label>
          Keys that begin with
          <input type="search" value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
        </label>
        <label>
          as
          <select value={format} onChange={(event) => setFormat(event.currentTarget.value as ByteFormat)}>
            <option value="text">text</option>
            <option value="hex">hex</option>
          </select>
        </label>
        {isEditable && (
          <button type="button" onClick={() => setNew(true)}>
            New key
          </button>
        )}
      </div>
      <p role="status" class={failure === '' && news === '' ? 'notice hidden' : 'notice'}>
        {failure || news}
      </p>
      {isNew && <ValueEditor pair={undefined} isEditable onDone={done} />}
      {chosen !== '' && !isNew && (
        <ChosenKey key={`${chosen} ${round}`} name={chosen} isEditable={isEditable} onDone={done} />
      )}
      {page === undefined ? <p class="soft">Asking the cluster …</p> : <PairTable pairs={page.pairs} chosen={chosen} />}
      {page?.hasMore && (
        <button type="button" onClick={showMore}>
          Show more
        </button>
      )}
    </>
  );
}

function PairTable({ pairs, chosen }: { readonly pairs: readonly PairView[]; readonly chosen: string }) {
  if (pairs.length === 0) return <p class="soft">There are no such keys.</p>;
  return (
    <div class="scroll">
      <table class="pairs">
        <thead>
          <tr>
            <th scope="col">Key</th>
            <th scope="col">Value</th>
            <th scope="col" class="number">
              Size
            </th>
          </tr>
        </thead>
        <tbody>
          {pairs.map(({ key, value, valueBytes }) => (
            <tr key={key} class={key === chosen ? 'chosen' : undefined}>
              <th scope="row">
                <a href={`#/data/${encodeURIComponent(key)}`}>{labelOf(fromBase64(key)) || '(empty key)'}</a>
              </th>
              <td>{previewOf(fromBase64(value), valueBytes)}</td>
              <td class="number">{bytes(valueBytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function previewOf(beginning: Uint8Array, valueBytes: number): string {
  return beginning.length < valueBytes ? labelOfBeginning(beginning) : labelOf(beginning);
}

interface ChosenKeyProps {
  /** The key, as base64. */
  readonly name: string;
  readonly isEditable: boolean;
  readonly onDone: (outcome: EditOutcome) => void;
}

function ChosenKey({ name, isEditable, onDone }: ChosenKeyProps) {
  const [answer, setAnswer] = useState<DataValue | string | undefined>(undefined);
  useEffect(() => {
    get<DataValue>(`/api/data/value?${new URLSearchParams({ key: name })}`).then(setAnswer, (error: Error) => {
      setAnswer(error.message);
    });
  }, [name]);
  if (answer === undefined) return null;
  if (typeof answer === 'string') return <p class="notice">{answer}</p>;
  if (answer.value === null) return <p class="notice">This key is gone.</p>;
  return <ValueEditor pair={{ key: name, value: answer.value }} isEditable={isEditable} onDone={onDone} />;
}
