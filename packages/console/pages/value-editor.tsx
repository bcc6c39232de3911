import { useState } from 'preact/hooks';
import { type ByteFormat, formatOf, fromBase64, labelOf, read, textOf, toBase64, write } from './byte-text.ts';
import { useCardFocus } from './card-focus.ts';
import { bytes } from './quantity.ts';
import { Question } from './question.tsx';
import { post } from './request.ts';

/** The outcome of editing a key. */
export type EditOutcome = 'written' | 'deleted' | 'left';

/** The properties of the value editor. */
export interface ValueEditorProps {
  /** Key and value as base64; `undefined` for a new key. */
  readonly pair: { readonly key: string; readonly value: string } | undefined;
  readonly isEditable: boolean;
  readonly onDone: (outcome: EditOutcome) => void;
}

/** Browsers drop this byte from the text of an edited field. */
const carriageReturn = 0x0d;

const formats: readonly (readonly [ByteFormat, string])[] = [
  ['text', 'Text'],
  ['json', 'JSON'],
  ['hex', 'Hex'],
];

/** Shows a value, and changes it after a confirmation. */
export function ValueEditor({ pair, isEditable, onDone }: ValueEditorProps) {
  const [stored] = useState(() => fromBase64(pair?.value ?? ''));
  const [newKey, setNewKey] = useState('');
  const [format, setFormat] = useState<ByteFormat>(() => formatOf(stored));
  const [typed, setTyped] = useState(() => write(stored, format));
  // The exact bytes behind the text, until that is edited: viewing a value in another format must not change it.
  const [exact, setExact] = useState<Uint8Array | undefined>(stored);
  const current = (): Uint8Array => exact ?? read(typed, format);
  const [failure, setFailure] = useState('');
  const [question, setQuestion] = useState<'put' | 'delete' | undefined>(undefined);
  const name = pair === undefined ? newKey : labelOf(fromBase64(pair.key));

  const attempt = (action: () => void): void => {
    try {
      action();
      setFailure('');
    } catch (error) {
      setFailure((error as Error).message);
    }
  };
  const showAs = (next: ByteFormat): void => {
    setTyped(write(current(), next));
    setExact(current());
    setFormat(next);
  };
  const change = async (): Promise<void> => {
    try {
      const key = pair?.key ?? toBase64(read(newKey, 'text'));
      const before = pair?.value ?? null;
      const value = question === 'put' ? { value: toBase64(current()) } : {};
      await post(`/api/data/${question}`, { key, before, ...value });
      onDone(question === 'put' ? 'written' : 'deleted');
    } catch (error) {
      setQuestion(undefined);
      setFailure((error as Error).message);
    }
  };
  const card = useCardFocus();
  return (
    <section
      ref={card}
      tabIndex={-1}
      class="card editor"
      aria-label={pair === undefined ? 'New key' : `Value of ${name}`}
    >
      <header>
        <h2>{pair === undefined ? 'New key' : name}</h2>
        <button type="button" onClick={() => onDone('left')}>
          Close
        </button>
      </header>
      {pair === undefined && (
        <label class="wide">
          Key
          <input type="text" value={newKey} onInput={(event) => setNewKey(event.currentTarget.value)} />
        </label>
      )}
      <div class="controls">
        <FormatSwitch
          format={format}
          isBinary={exact !== undefined && textOf(exact) === undefined}
          onChange={(next) => attempt(() => showAs(next))}
        />
        <span class="soft">{bytes(stored.length)}</span>
      </div>
      <textarea
        aria-label="Value"
        spellcheck={false}
        rows={Math.min(20, Math.max(4, typed.split('\n').length))}
        readOnly={!isEditable}
        value={typed}
        onInput={(event) => {
          setTyped(event.currentTarget.value);
          setExact(undefined);
        }}
      />
      <p role="alert" class={failure === '' ? 'notice hidden' : 'notice'}>
        {failure}
      </p>
      {isEditable && (
        <div class="controls">
          <button
            type="button"
            onClick={() =>
              attempt(() => {
                current();
                setQuestion('put');
              })
            }
          >
            Save …
          </button>
          {pair !== undefined && (
            <button type="button" class="danger" onClick={() => setQuestion('delete')}>
              Delete …
            </button>
          )}
        </div>
      )}
      {question !== undefined && (
        <Question
          title={question === 'put' ? 'Write this value?' : 'Delete this key?'}
          answer={question === 'put' ? 'Write it' : 'Delete it'}
          onAnswer={() => void change()}
          onCancel={() => setQuestion(undefined)}
        >
          <p>
            <strong>{name || '(empty key)'}</strong>
          </p>
          {question === 'put' && stored.includes(carriageReturn) && !current().includes(carriageReturn) && (
            <p>The carriage returns of the old value will be gone. To keep them, edit the value as hex.</p>
          )}
          <p>Applications see the change at once, and there is no way back.</p>
        </Question>
      )}
    </section>
  );
}

interface FormatSwitchProps {
  readonly format: ByteFormat;
  readonly isBinary: boolean;
  readonly onChange: (format: ByteFormat) => void;
}

function FormatSwitch({ format, isBinary, onChange }: FormatSwitchProps) {
  return (
    <fieldset class="switch">
      <legend class="hidden-text">Format of the value</legend>
      {formats.map(([each, title]) => (
        <label key={each}>
          <input
            type="radio"
            name="format"
            checked={format === each}
            disabled={isBinary && each !== 'hex'}
            onChange={() => onChange(each)}
          />
          {title}
        </label>
      ))}
    </fieldset>
  );
}
