import type { DataKinds, DataTuple, EntryFacts } from '../src/api/data.ts';
import { fromBase64, hexOf, labelOf, read, toBase64 } from './byte-text.ts';
import { Notice } from './notice.tsx';
import { useRead } from './read.ts';
import { type Reading, readingOf } from './reading.ts';
import { RequestError } from './request.ts';

/** A format in which keys are typed. */
export type KeyFormat = 'text' | 'hex' | 'tuple';

/** An example of each format that needs one. */
export const keyExamples: Readonly<Record<KeyFormat, string>> = { text: '', hex: '00ff', tuple: '["user", 7]' };

/** The format in which the keys of a collection are typed at first. */
export function formatOfKeys({ keys = 'text' }: DataKinds): KeyFormat {
  return keys === 'bytes' ? 'hex' : keys;
}

/** A key as it was typed. */
export interface TypedKey {
  readonly typed: string;
  readonly format: KeyFormat;
}

/** A typed key as base64. The node encodes tuples, as it does for programs. Bad input makes the reading fail. */
export function useTypedKey({ format, typed }: TypedKey, isEnabled = true): Reading<string> {
  const isTuple = format === 'tuple' && typed.trim() !== '';
  const tuple = useRead<DataTuple>('api/data/tuple', { text: typed }, { isEnabled: isEnabled && isTuple });
  if (isTuple) return { ...tuple, value: tuple.value?.key };
  try {
    const value = format === 'tuple' ? '' : toBase64(read(typed, format));
    return readingOf({ value, error: undefined, atMs: 0 }, false);
  } catch (error) {
    const refusal = new RequestError((error as Error).message, 400);
    return readingOf<string>({ value: undefined, error: refusal, atMs: 0 }, false);
  }
}

/** A key, given as base64, as people read it. Where keys are typed as hex, it is shown so. */
export function nameOfKey({ key, tuple }: EntryFacts & { readonly key: string }, format?: KeyFormat): string {
  if (format === 'hex') return `0x${hexOf(fromBase64(key))}`;
  return tuple ?? (labelOf(fromBase64(key)) || '(empty key)');
}

interface KeyFormatSelectProps {
  readonly format: KeyFormat;
  readonly hasTuples: boolean;
  readonly onChange: (format: KeyFormat) => void;
}

/** Lets the user choose how a key is typed. */
export function KeyFormatSelect({ format, hasTuples, onChange }: KeyFormatSelectProps) {
  return (
    <label>
      as
      <select value={format} onChange={(event) => onChange(event.currentTarget.value as KeyFormat)}>
        <option value="text">text</option>
        <option value="hex">hex</option>
        {hasTuples && <option value="tuple">tuple</option>}
      </select>
    </label>
  );
}

interface KeyFieldProps {
  readonly value: TypedKey;
  readonly hasTuples: boolean;
  readonly onChange: (key: TypedKey) => void;
}

/** The field for a new key, with its format. */
export function KeyField({ value: { typed, format }, hasTuples, onChange }: KeyFieldProps) {
  const hasSpace = format === 'text' && typed !== typed.trim();
  return (
    <>
      <div class="controls">
        <label class="wide">
          Key
          <input
            type="text"
            placeholder={keyExamples[format]}
            value={typed}
            onInput={(event) => onChange({ typed: event.currentTarget.value, format })}
          />
        </label>
        <KeyFormatSelect format={format} hasTuples={hasTuples} onChange={(next) => onChange({ typed, format: next })} />
      </div>
      <Notice role="status" text={hasSpace ? 'The key begins or ends with a space.' : ''} />
    </>
  );
}
