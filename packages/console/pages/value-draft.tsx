// A value while it is edited, and the fields that show it.
import { useState } from 'preact/hooks';
import type { DataKinds, DataValue, EntryFacts, EntryPut } from '../src/api/data.ts';
import { type ByteFormat, formatOf, fromBase64, holdsJson, read, textOf, toBase64, write } from './byte-text.ts';
import { bytes } from './quantity.ts';

/** A key and its value, as base64. */
export type ShownPair = EntryFacts & { readonly key: string; readonly value: string };

interface DraftOrigin {
  readonly collection: string | undefined;
  /** `undefined` for a new key. */
  readonly pair: ShownPair | undefined;
  readonly values: DataKinds['values'];
}

type Draft = ReturnType<typeof useDraft>;

/** Browsers drop this byte from the text of an edited field. */
const carriageReturn = 0x0d;

const formats: readonly (readonly [ByteFormat, string])[] = [
  ['text', 'Text'],
  ['json', 'JSON'],
  ['hex', 'Hex'],
];

/** A value while it is edited: as bytes in some format, or as Node prints a structured one. `content` throws for bad input. */
export function useDraft({ collection, pair, values }: DraftOrigin) {
  const [stored] = useState(() => fromBase64(pair?.value ?? ''));
  // Programs read a collection's values as JSON unless they say otherwise, also plain strings and numbers.
  const [expectsJson] = useState(() => collection !== undefined && values !== 'other' && (!pair || holdsJson(stored)));
  const typedValue = useTypedValue(stored, expectsJson);
  const [shownNotation] = useState(pair === undefined && values === 'structured' ? '' : pair?.structured);
  // `undefined` while the bytes are edited.
  const [notation, setNotation] = useState(shownNotation);
  const content = (): Pick<EntryPut, 'structured' | 'value'> => {
    if (notation === undefined) return { value: toBase64(typedValue.current()) };
    return notation === pair?.structured ? { value: pair.value } : { structured: notation };
  };
  const isEdited = notation === undefined ? typedValue.isEdited : notation !== shownNotation;
  return { ...typedValue, content, expectsJson, isEdited, notation, setNotation, shownNotation, stored };
}

interface ValueFieldProps {
  readonly draft: Draft;
  readonly isEditable: boolean;
  /** Runs an action, and shows what it throws. */
  readonly attempt: (action: () => void) => void;
}

/** The text of a draft, and the choice of its format. */
export function ValueField({ attempt, draft, isEditable }: ValueFieldProps) {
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
  const isBinary = exact !== undefined && textOf(exact) === undefined;
  return { current, format, isBinary, isEdited: exact !== stored, showAs, type, typed };
}

/** What a draft of bytes would break or lose. The draft fits its format. */
export function ValueWarnings({ draft: { current, expectsJson, stored } }: { readonly draft: Draft }) {
  const value = current();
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

/** What a key holds now, to compare a draft with. */
export function PresentValue({ value: { structured, value } }: { readonly value: DataValue }) {
  if (value === null) return null;
  const stored = fromBase64(value);
  return <PresentText text={structured ?? write(stored, formatOf(stored))} />;
}

/** A text that can be read and copied, but is not the draft. */
export function PresentText({ text }: { readonly text: string }) {
  return (
    <label class="present">
      Stored now
      <textarea readOnly rows={Math.min(12, text.split('\n').length)} value={text} />
    </label>
  );
}
