import { useEffect, useRef, useState } from 'preact/hooks';
import type { DataValue, FieldChange, FieldChanged, FieldText, FieldType, PairView } from '../src/api/data.ts';
import { visibleText } from '../src/visible-text.ts';
import { useAnswer } from './answer.ts';
import { nameOfKey } from './key-format.tsx';
import { Notice } from './notice.tsx';
import { post } from './request.ts';

interface FieldEditorProps {
  readonly collection: string;
  readonly pair: PairView;
  readonly name: string;
  /** The type that the field has in other rows, for a row that lacks it. */
  readonly usualType: FieldType;
  readonly isEditable: boolean;
  /** Gets the entry as it is after the change. */
  readonly onChange: (pair: PairView | null) => void;
  readonly onClose: () => void;
}

/** Shows one field of a document whole, as it is now, and changes that field alone. */
export function FieldEditor({ collection, isEditable, name, onChange, onClose, pair, usualType }: FieldEditorProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const answer = useAnswer<DataValue>('api/data/value', { in: collection, key: pair.key });
  // The dialog opens with its form, so that the keyboard's focus goes there.
  useEffect(() => {
    if (answer !== undefined) dialog.current?.showModal();
  }, [answer]);
  if (answer === undefined) return null;
  const close = (): void => dialog.current?.close();
  const { fields, structured } = answer instanceof Error ? ({} as Partial<DataValue>) : answer;
  const before = fields?.find((field) => field.name === name) ?? null;
  const save = async (field: FieldText | null): Promise<void> => {
    const change: FieldChange = { in: collection, key: pair.key, name, before, field };
    onChange((await post<FieldChanged>('api/data/field', change)).pair);
    close();
  };
  return (
    <dialog class="question editor" ref={dialog} onClose={onClose} aria-labelledby="field-title">
      <h2 id="field-title">{visibleText(name) || '""'}</h2>
      <p class="soft">
        {before === null && fields !== undefined ? 'is missing in' : 'of'} {visibleText(nameOfKey(pair))}
      </p>
      {fields === undefined ? (
        <>
          <p class="notice">{answer instanceof Error ? answer.message : 'This entry is gone, or has no fields now.'}</p>
          <button type="button" onClick={close}>
            Close
          </button>
        </>
      ) : (
        <FieldForm
          {...{ before, isEditable, usualType }}
          isStructured={structured !== undefined}
          onSave={save}
          onClose={close}
        />
      )}
    </dialog>
  );
}

interface FieldFormProps extends Pick<FieldEditorProps, 'isEditable' | 'usualType' | 'onClose'> {
  readonly before: FieldText | null;
  readonly isStructured: boolean;
  readonly onSave: (field: FieldText | null) => Promise<void>;
}

function FieldForm({ before, isEditable, isStructured, onClose, onSave, usualType }: FieldFormProps) {
  const [field, setField] = useState(
    before ?? asType('', (usualType === 'date' || usualType === 'bigint') && !isStructured ? 'string' : usualType),
  );
  const [isRemoved, setRemoved] = useState(false);
  const [failure, setFailure] = useState('');
  const [isSaving, setSaving] = useState(false);
  const submit = (event: Event): void => {
    event.preventDefault();
    if (!isEditable || isSaving) return;
    setSaving(true);
    onSave(isRemoved ? null : field).catch((error: Error) => {
      setFailure(error.message);
      setSaving(false);
    });
  };
  const choose = (choice: string): void => {
    setRemoved(choice === '');
    if (choice !== '') setField(asType(field.type === 'null' ? '' : field.text, choice as FieldType));
  };
  return (
    <form onSubmit={submit}>
      {!isRemoved && (
        <FieldInput field={field} isEditable={isEditable} onInput={(text) => setField({ type: field.type, text })} />
      )}
      <div class="controls">
        <label>
          Type
          <select
            disabled={!isEditable}
            value={isRemoved ? '' : field.type}
            onChange={(event) => choose(event.currentTarget.value)}
          >
            <option value="string">string</option>
            <option value="number">number</option>
            {isStructured && <option value="bigint">bigint</option>}
            <option value="boolean">boolean</option>
            {isStructured && <option value="date">date</option>}
            <option value="null">null</option>
            <option value="other">{isStructured ? 'any value, as Node prints it' : 'any JSON'}</option>
            {before !== null && <option value="">none: remove the field</option>}
          </select>
        </label>
      </div>
      <Notice role="alert" text={failure} />
      {isEditable && <p class="soft">Applications see the change at once, and there is no way back.</p>}
      <div class="controls">
        <button type="button" onClick={onClose}>
          {isEditable ? 'Cancel' : 'Close'}
        </button>
        {isEditable && (
          <button type="submit" class="danger">
            {isRemoved ? 'Remove the field' : 'Write the field'}
          </button>
        )}
      </div>
    </form>
  );
}

function asType(text: string, type: FieldType): FieldText {
  return { type, text: type === 'boolean' ? String(text === 'true') : text };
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
  if (type === 'string' || type === 'other') return <textarea {...input} spellcheck={false} readOnly={!isEditable} />;
  return (
    <div class="controls">
      {type === 'boolean' ? (
        <select {...input} disabled={!isEditable}>
          <option value="true">true</option>
          <option value="false">false</option>
        </select>
      ) : (
        <input {...input} type="text" size={26} readOnly={!isEditable} />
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
