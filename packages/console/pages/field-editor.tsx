import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import {
  type DataValue,
  type FieldChange,
  type FieldText,
  type FieldType,
  jsonTypes,
  type PairView,
  structuredTypes,
} from '../src/api/data.ts';
import { visibleText } from '../src/visible-text.ts';
import { useChange } from './change.ts';
import { ChangeDialog } from './change-controls.tsx';
import { titleOfField } from './entry-columns.tsx';
import { nameOfKey } from './key-format.tsx';
import { useModal } from './modal.ts';
import { useRead } from './read.ts';
import { post } from './request.ts';
import { PresentText } from './value-draft.tsx';
import { ReadNotice } from './view.tsx';

/** A cell of the table. */
export interface OpenedField {
  readonly pair: PairView;
  readonly name: string;
  /** The type that the field has in other rows, for a row that lacks it. */
  readonly usualType: FieldType;
}

interface FieldEditorProps extends OpenedField {
  readonly collection: string;
  readonly isEditable: boolean;
  readonly onClose: () => void;
}

/** Shows one field of a document whole, as it is now, and changes that field alone. */
export function FieldEditor(props: FieldEditorProps) {
  const { collection, isEditable, name, onClose, pair } = props;
  const entry = useRead<DataValue>('api/data/value', { in: collection, key: pair.key });
  // The form stays when the entry goes, and so does its draft.
  const hadFields = useRef(false);
  hadFields.current ||= entry.value?.fields !== undefined;
  if (entry.value !== undefined && hadFields.current && isEditable) return <FieldForm {...props} entry={entry.value} />;
  const field = entry.value && fieldOf(entry.value, name);
  return (
    <FieldDialog title={titleOfField(name)} onClose={onClose}>
      <Owner pair={pair} isMissing={field === null} />
      <ReadNotice reading={entry} what="the field" />
      {entry.value !== undefined && field === undefined && <p class="notice">{goneText}</p>}
      {field && <FieldInput field={field} isEditable={false} onInput={() => {}} />}
      {field && <p class="soft">Type: {titleOfType(field.type, entry.value?.structured !== undefined)}</p>}
    </FieldDialog>
  );
}

const goneText = 'This entry is gone, or has no fields now.';

/** `null` for a missing field, and `undefined` if there is no document. */
function fieldOf({ fields }: DataValue, name: string): FieldText | null | undefined {
  return fields && (fields.find((field) => field.name === name) ?? null);
}

function Owner({ isMissing, pair }: { readonly isMissing: boolean; readonly pair: PairView }) {
  return (
    <p class="soft">
      {isMissing ? 'is missing in' : 'of'} {visibleText(nameOfKey(pair))}
    </p>
  );
}

interface FieldDialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** The dialog while there is nothing to change. */
function FieldDialog({ children, onClose, title }: FieldDialogProps) {
  const dialog = useModal();
  return (
    <dialog class="question" ref={dialog} onClose={onClose} aria-label={title}>
      <h2>{title}</h2>
      <div class="editor">{children}</div>
      <button type="button" onClick={() => dialog.current?.close()}>
        Close
      </button>
    </dialog>
  );
}

/** A write holds only for the field as it was last shown: at first in the form, and after a change by somebody else below it. */
function FieldForm({
  collection,
  entry,
  name,
  onClose,
  pair,
  usualType,
}: FieldEditorProps & { readonly entry: DataValue }) {
  const isStructured = entry.structured !== undefined;
  const choices: readonly FieldType[] = isStructured ? [...jsonTypes, ...structuredTypes] : jsonTypes;
  const [first] = useState(fieldOf(entry, name));
  const [field, setField] = useState(first ?? asType('', choices.includes(usualType) ? usualType : 'string'));
  const [isRemoved, setRemoved] = useState(false);
  const save = useChange({
    send: (change: FieldChange) => post('api/data/field', change),
    done: (_, change) => `The field was ${change.field === null ? 'removed' : 'written'}.`,
    onDone: onClose,
  });
  // A change reads the entry again before it ends, and its own effect is not that of somebody else.
  const shown = useRef(first);
  if (!save.isUnderWay) shown.current = fieldOf(entry, name);
  const now = shown.current;
  const submit = (): void =>
    save.start({ in: collection, key: pair.key, name, before: now ?? null, field: isRemoved ? null : field });
  const choose = (choice: string): void => {
    setRemoved(choice === '');
    if (choice !== '') setField(asType(field.type === 'null' ? '' : field.text, choice as FieldType));
  };
  return (
    <ChangeDialog
      change={save}
      title={titleOfField(name)}
      confirm={isRemoved ? 'Remove the field' : 'Write the field'}
      onConfirm={submit}
      onClose={onClose}
    >
      <div class="editor">
        <Owner pair={pair} isMissing={first === null} />
        {!isRemoved && (
          <FieldInput
            field={field}
            isEditable={!save.isUnderWay}
            onInput={(text) => setField({ type: field.type, text })}
          />
        )}
        <div class="controls">
          <label>
            Type
            <select
              disabled={save.isUnderWay}
              value={isRemoved ? '' : field.type}
              onChange={(event) => choose(event.currentTarget.value)}
            >
              {choices.map((type) => (
                <option key={type} value={type}>
                  {titleOfType(type, isStructured)}
                </option>
              ))}
              {first !== null && <option value="">none: remove the field</option>}
            </select>
          </label>
        </div>
        {now === undefined && <p class="notice">{goneText}</p>}
        {now === null && first !== null && (
          <p class="notice">The field is missing now. Your draft would add it again.</p>
        )}
        {now && (now.text !== first?.text || now.type !== first.type) && (
          <>
            <PresentText text={now.text} />
            <p class="soft">
              Your draft is kept above, and writing it replaces this {now.type === 'other' ? 'value' : now.type}.
            </p>
          </>
        )}
        <p class="soft">Applications see the change at once, and there is no way back.</p>
      </div>
    </ChangeDialog>
  );
}

function titleOfType(type: FieldType, isStructured: boolean): string {
  if (type === 'other') return isStructured ? 'any value, as Node prints it' : 'any JSON';
  return /^[A-Z]/.test(type) ? `Temporal.${type}` : type;
}

function asType(text: string, type: FieldType): FieldText {
  return { type, text: type === 'boolean' ? String(text === 'true') : text };
}

/** A text of one line takes Enter as every other field does. */
function submitSingleLine(event: KeyboardEvent & { readonly currentTarget: HTMLTextAreaElement }): void {
  const { form, value } = event.currentTarget;
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing || value.includes('\n')) return;
  event.preventDefault();
  // A held key may be the one that has opened the dialog.
  if (!event.repeat) form?.requestSubmit();
}

interface FieldInputProps {
  readonly field: FieldText;
  readonly isEditable: boolean;
  readonly onInput: (text: string) => void;
}

function FieldInput({ field: { text, type }, isEditable, onInput }: FieldInputProps) {
  const input = {
    'aria-label': 'Field',
    value: text,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onInput(currentTarget.value),
  };
  if (type === 'null') return null;
  if (type === 'string' || type === 'other') {
    return (
      <>
        <textarea {...input} spellcheck={false} readOnly={!isEditable} onKeyDown={submitSingleLine} />
        {isEditable && !text.includes('\n') && (
          <p class="soft">Enter writes the field. Shift+Enter begins a new line.</p>
        )}
      </>
    );
  }
  return (
    <div class="controls">
      {type === 'boolean' ? (
        <select {...input} disabled={!isEditable}>
          <option value="true">true</option>
          <option value="false">false</option>
        </select>
      ) : (
        <input {...input} type="text" size={Math.max(26, text.length)} readOnly={!isEditable} />
      )}
      {type === 'date' && isEditable && (
        <label>
          UTC
          <input
            type="datetime-local"
            step="any"
            value={new Date(text).toJSON()?.slice(0, -1) ?? ''}
            onChange={({ currentTarget: { value } }) => value !== '' && onInput(`${value}Z`)}
          />
        </label>
      )}
    </div>
  );
}
