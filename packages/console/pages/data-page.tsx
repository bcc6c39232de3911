import { useEffect, useState } from 'preact/hooks';
import type { DataPage, DataValue, PairView } from '../src/api/data.ts';
import { type ByteFormat, fromBase64, labelOf, read, toBase64 } from './byte-text.ts';
import type { PageProps } from './page.ts';
import { bytes } from './quantity.ts';
import { get } from './request.ts';
import { type EditOutcome, ValueEditor } from './value-editor.tsx';

/** The delay before a failed read is retried: a region elects a new leader within seconds. */
const retryMs = 3_000;
const noPage: DataPage = { pairs: [], hasMore: false, isEditable: false };

/** The page that lists users' keys by prefix and shows their values. */
export function DataBrowser({ rest: chosen }: PageProps) {
  const [typed, setTyped] = useState('');
  const [format, setFormat] = useState<ByteFormat>('text');
  const [page, setPage] = useState<DataPage>(noPage);
  const [failure, setFailure] = useState('');
  const [round, setRound] = useState(0);
  const [attempt, setAttempt] = useState(0);
  const [isNew, setNew] = useState(false);
  const [news, setNews] = useState('');
  const load = async (after: string): Promise<void> => {
    try {
      const prefix = toBase64(read(typed, format));
      const found = await get<DataPage>(`/api/data?${new URLSearchParams({ prefix, after })}`).catch((error: Error) => {
        setTimeout(() => setAttempt(attempt + 1), retryMs);
        throw new Error(`These keys cannot be read now, and are asked for again: ${error.message}`);
      });
      setPage((before) => (after === '' ? found : { ...found, pairs: [...before.pairs, ...found.pairs] }));
      setFailure('');
    } catch (error) {
      setFailure((error as Error).message);
    }
  };
  useEffect(() => {
    const soon = setTimeout(() => void load(''), 150);
    return () => clearTimeout(soon);
  }, [typed, format, round, attempt]);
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
        {page.isEditable && (
          <button type="button" onClick={() => setNew(true)}>
            New key
          </button>
        )}
      </div>
      <p role="status" class={failure === '' && news === '' ? 'notice hidden' : 'notice'}>
        {failure || news}
      </p>
      {isNew && <ValueEditor pair={undefined} isEditable onDone={done} />}
      {chosen !== '' && (
        <ChosenKey key={`${chosen} ${round}`} name={chosen} isEditable={page.isEditable} onDone={done} />
      )}
      <PairTable pairs={page.pairs} chosen={chosen} />
      {page.hasMore && (
        <button type="button" onClick={() => void load(page.pairs.at(-1)?.key ?? '')}>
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
              <td>{labelOf(fromBase64(value))}</td>
              <td class="number">{bytes(valueBytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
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
