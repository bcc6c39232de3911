import { useState } from 'preact/hooks';
import type { DataKinds, EntryFacts, EntryPut } from '../src/api/data.ts';
import { type ByteFormat, formatOf, fromBase64, holdsJson, read, textOf, toBase64, write } from './byte-text.ts';
import { useCardFocus } from './card-focus.ts';
import { EntryFactList, type ExpiryChoice, ExpiryField, ttlOf } from './entry-fields.tsx';
import { KeyField, type KeyFormat, keyOfTyped, nameOfKey } from './key-format.tsx';
import { Notice } from './notice.tsx';
import { bytes } from './quantity.ts';
import { Question } from './question.tsx';
import { post, RequestError } from './request.ts';

/** The outcome of editing a key. */
export type EditOutcome = 'written' | 'deleted' | 'left';

/** The properties of the value editor. */
export interface ValueEditorProps {
  /** `undefined` for a raw key. */
  readonly collection: string | undefined;
  /** The format in which a new key is typed at first. */
  readonly keyFormat?: KeyFormat;
  /** The kind of the collection's values, which a new one has at first. */
  readonly values?: DataKinds['values'] | undefined;
  /** Key and value as base64; `undefined` for a new key. */
  readonly pair: (EntryFacts & { readonly key: string; readonly value: string }) | undefined;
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
export function ValueEditor({ collection, keyFormat = 'text', pair, values, isEditable, onDone }: ValueEditorProps) {
  const draft = useDraft({ collection, pair, values });
  const [newKey, setNewKey] = useState({ typed: '', format: keyFormat });
  const hasExpiry = pair?.expiresAtMs !== undefined;
  const [expiry, setExpiry] = useState<ExpiryChoice>({ kind: hasExpiry ? 'kept' : 'never', seconds: '3600' });
  const [failure, setFailure] = useState('');
  const [misfit, setMisfit] = useState('');
  const [question, setQuestion] = useState<'put' | 'delete' | undefined>(undefined);
  const name = pair === undefined ? newKey.typed : nameOfKey(pair);

  const attempt = (action: () => void): void => {
    try {
      action();
      setFailure('');
    } catch (error) {
      setFailure((error as Error).message);
    }
  };
  const askToSave = (): void => {
    // Both throw for bad input.
    draft.content();
    ttlOf(expiry);
    setQuestion('put');
  };
  const change = async (action: 'put' | 'delete', force?: true): Promise<void> => {
    try {
      const key = pair?.key ?? (await keyOfTyped(newKey.typed, newKey.format));
      const shown =
        collection === undefined
          ? { before: pair?.value ?? null }
          : { in: collection, ifVersion: pair?.version ?? null, ...(action === 'put' ? ttlOf(expiry) : {}) };
      await post(`api/data/${action}`, { key, force, ...shown, ...(action === 'put' ? draft.content() : {}) });
      onDone(action === 'put' ? 'written' : 'deleted');
    } catch (error) {
      const needsForce = error instanceof RequestError && error.needsForce;
      setQuestion(undefined);
      setMisfit(needsForce ? error.message : '');
      setFailure(needsForce ? '' : (error as Error).message);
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
      {pair === undefined && <KeyField value={newKey} hasTuples={collection !== undefined} onChange={setNewKey} />}
      {pair?.version !== undefined && <EntryFactList facts={pair} />}
      <ValueField draft={draft} isEditable={isEditable} attempt={attempt} />
      {isEditable && collection !== undefined && (
        <ExpiryField choice={expiry} hasExpiry={hasExpiry} onChange={setExpiry} />
      )}
      <Notice role="alert" text={failure} />
      {isEditable && (
        <div class="controls">
          <button type="button" onClick={() => attempt(askToSave)}>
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
          onAnswer={() => void change(question)}
          onCancel={() => setQuestion(undefined)}
        >
          <p>
            <strong>{name || '(empty key)'}</strong>
            {collection !== undefined && ` in the collection ${collection}`}
          </p>
          {question === 'put' && draft.notation === undefined && (
            <ValueWarnings stored={draft.stored} value={draft.current()} expectsJson={draft.expectsJson} />
          )}
          <p>Applications see the change at once, and there is no way back.</p>
        </Question>
      )}
      {misfit !== '' && (
        <Question
          title="Nothing was written"
          answer="Write it anyway"
          onAnswer={() => void change('put', true)}
          onCancel={() => setMisfit('')}
        >
          <p>{misfit.replace(/^./, (letter) => letter.toUpperCase())}.</p>
        </Question>
      )}
    </section>
  );
}

/** A value while it is edited: as bytes in some format, or as Node prints a structured one. `content` throws for bad input. */
function useDraft({ collection, pair, values }: Pick<ValueEditorProps, 'collection' | 'pair' | 'values'>) {
  const [stored] = useState(() => fromBase64(pair?.value ?? ''));
  // Programs read a collection's values as JSON unless they say otherwise, also plain strings and numbers.
  const [expectsJson] = useState(() => collection !== undefined && (pair ? holdsJson(stored) : values !== 'other'));
  const typedValue = useTypedValue(stored, expectsJson);
  const [shownNotation] = useState(pair === undefined && values === 'structured' ? '' : pair?.structured);
  // `undefined` while the bytes are edited.
  const [notation, setNotation] = useState(shownNotation);
  const content = (): Pick<EntryPut, 'structured' | 'value'> => {
    if (notation === undefined) return { value: toBase64(typedValue.current()) };
    return notation === pair?.structured ? { value: pair.value } : { structured: notation };
  };
  return { ...typedValue, content, expectsJson, notation, setNotation, shownNotation, stored };
}

interface ValueFieldProps {
  readonly draft: ReturnType<typeof useDraft>;
  readonly isEditable: boolean;
  /** Runs an action, and shows what it throws. */
  readonly attempt: (action: () => void) => void;
}

function ValueField({ attempt, draft, isEditable }: ValueFieldProps) {
  const { format, isBinary, notation, setNotation, showAs, shownNotation, stored, type, typed } = draft;
  return (
    <>
      <div class="controls">
        {shownNotation !== undefined && (
          <label>
            <input
              type="checkbox"
              checked={notation !== undefined}
              onChange={(event) => setNotation(event.currentTarget.checked ? shownNotation : undefined)}
            />
            Structured, as Node prints it
          </label>
        )}
        {notation === undefined && (
          <FormatSwitch format={format} isBinary={isBinary} onChange={(next) => attempt(() => showAs(next))} />
        )}
        <span class="soft">{bytes(stored.length)}</span>
      </div>
      <textarea
        aria-label="Value"
        spellcheck={false}
        rows={Math.min(20, Math.max(4, (notation ?? typed).split('\n').length))}
        readOnly={!isEditable}
        value={notation ?? typed}
        onInput={(event) => (notation === undefined ? type : setNotation)(event.currentTarget.value)}
      />
    </>
  );
}

/** The text of a value while it is edited. `current` and `showAs` throw when the text does not fit its format. */
function useTypedValue(stored: Uint8Array, expectsJson: boolean) {
  const [format, setFormat] = useState<ByteFormat>(() => (expectsJson ? 'json' : formatOf(stored)));
  const [typed, setTyped] = useState(() => write(stored, format));
  // The exact bytes behind the text, until that is edited: viewing a value in another format must not change it.
  const [exact, setExact] = useState<Uint8Array | undefined>(stored);
  const current = (): Uint8Array => exact ?? read(typed, format);
  const showAs = (next: ByteFormat): void => {
    setTyped(write(current(), next));
    setExact(current());
    setFormat(next);
  };
  const type = (text: string): void => {
    setTyped(text);
    setExact(undefined);
  };
  return { current, format, isBinary: exact !== undefined && textOf(exact) === undefined, showAs, type, typed };
}

interface ValueWarningsProps {
  readonly stored: Uint8Array;
  readonly value: Uint8Array;
  readonly expectsJson: boolean;
}

function ValueWarnings({ stored, value, expectsJson }: ValueWarningsProps) {
  return (
    <>
      {expectsJson && !holdsJson(value) && (
        <p>This value is not JSON. A program that reads the collection as JSON will fail on it.</p>
      )}
      {stored.includes(carriageReturn) && !value.includes(carriageReturn) && (
        <p>The carriage returns of the old value will be gone. To keep them, edit the value as hex.</p>
      )}
    </>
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
