// The dialogs that change configuration. Each sends the version that it shows, so the node refuses to replace any other.
import { useState } from 'preact/hooks';
import type { ConfigEntryView, ConfigVersionView, ConfigWritten } from '../src/api/coordination.ts';
import { visibleText } from '../src/visible-text.ts';
import { type Change, useChange } from './change.ts';
import { ChangeButton, ChangeDialog } from './change-controls.tsx';
import { ConfigText } from './config-text.tsx';
import { Notice } from './notice.tsx';
import { moment } from './quantity.ts';
import { post } from './request.ts';

interface DialogProps {
  readonly name: string;
  /** The key's value as it is now, which may change while the dialog is open. */
  readonly entry: ConfigEntryView | null;
  readonly onClose: () => void;
}

const effect = 'Applications that watch the key see the change at once.';

/** Adds a value under a key that has none. */
export function AddDialog({ onClose }: Pick<DialogProps, 'onClose'>) {
  const [key, setKey] = useState('');
  const [draft, setDraft] = useState<Draft>({ text: '', comment: '' });
  const add = useChange({
    send: async () => {
      if (key === '') throw new Error('the key is empty');
      return post<ConfigWritten>('api/config/set', { key, value: draft.text, comment: draft.comment, ifVersion: '0' });
    },
    done: ({ version }) => `The value was added as version ${version}.`,
    onDone: onClose,
  });
  return (
    <ChangeDialog change={add} title="Add a value" confirm="Add it" onConfirm={add.start} onClose={onClose}>
      <label class="config-field">
        Key
        <input
          type="text"
          {...verbatim}
          readOnly={add.isUnderWay}
          value={key}
          onInput={({ currentTarget }) => setKey(currentTarget.value)}
        />
      </label>
      <Notice role="status" text={key === key.trim() ? '' : 'The key begins or ends with a space.'} />
      <DraftFields change={add} draft={draft} onDraft={setDraft} />
    </ChangeDialog>
  );
}

/** Sets a key's value. */
export function SetDialog({ name, entry, onClose }: DialogProps) {
  const [shown, setShown] = useState(entry);
  const before = shown?.value ?? '';
  const [draft, setDraft] = useState<Draft>({ text: before.replace(/\r\n?/g, '\n'), comment: '' });
  // A text field knows only line feeds.
  const hasCrLf = before.includes('\r\n') && !/\r(?!\n)|(?<!\r)\n/.test(before);
  const value = hasCrLf ? draft.text.replaceAll('\n', '\r\n') : draft.text;
  const set = useChange({
    send: () => post<ConfigWritten>('api/config/set', { ...conditionOf(name, shown), value, comment: draft.comment }),
    done: ({ version }) => `The value was set as version ${version}.`,
    onDone: onClose,
  });
  const warnings = [
    ...(isJsonDocument(before) && !isJsonDocument(value) ? ['The stored value is JSON, and this one is not.'] : []),
    ...(before.includes('\r') && !hasCrLf ? ['The carriage returns of the stored value become line feeds.'] : []),
  ];
  return (
    <ChangeDialog
      change={set}
      title={`Set ${visibleText(name)}`}
      confirm="Save it"
      onConfirm={set.start}
      onClose={onClose}
    >
      <DraftFields change={set} draft={draft} onDraft={setDraft} />
      <Notice role="status" text={warnings.join(' ')} />
      <ChangedMeanwhile change={set} shown={shown} entry={entry} onAccept={setShown} />
    </ChangeDialog>
  );
}

/** Deletes a key's value. */
export function DeleteDialog({ name, entry, onClose }: DialogProps) {
  const [shown, setShown] = useState(entry);
  const remove = useChange({
    send: () => post<{ readonly existed: boolean }>('api/config/delete', conditionOf(name, shown)),
    done: ({ existed }) => (existed ? 'The value was deleted.' : 'The key had no value any more.'),
    onDone: onClose,
  });
  const title = `Delete ${visibleText(name)}?`;
  return (
    <ChangeDialog change={remove} title={title} confirm="Delete it" onConfirm={remove.start} onClose={onClose}>
      <ConfigText title={titleOf('The value to delete', shown)} entry={shown} />
      <p>
        {shown?.isEncrypted ? 'Only a program with the encryption key can set it back.' : 'Its history stays.'} {effect}
      </p>
      <ChangedMeanwhile change={remove} shown={shown} entry={entry} onAccept={setShown} />
    </ChangeDialog>
  );
}

/** Sets the value of an earlier version again. */
export function RollbackDialog({ name, entry, target, onClose }: DialogProps & { readonly target: ConfigVersionView }) {
  const [shown, setShown] = useState(entry);
  const rollBack = useChange({
    send: () => post<ConfigWritten>('api/config/rollback', { ...conditionOf(name, shown), version: target.version }),
    done: ({ version }) => `The value was set back, and is now version ${version}.`,
    onDone: onClose,
  });
  const value = target.changes.flatMap(({ type, line }) => (type === 'removed' ? [] : [line])).join('\n');
  const title = `Set ${visibleText(name)} back?`;
  return (
    <ChangeDialog change={rollBack} title={title} confirm="Set it back" onConfirm={rollBack.start} onClose={onClose}>
      <ConfigText title={titleOf('The value to replace', shown)} entry={shown} />
      <ConfigText
        title={`The value afterwards, from version ${target.version} of ${moment(target.atMs)}`}
        entry={{ value, isEncrypted: false }}
      />
      <p>{effect}</p>
      <ChangedMeanwhile change={rollBack} shown={shown} entry={entry} onAccept={setShown} />
    </ChangeDialog>
  );
}

function conditionOf(key: string, shown: ConfigEntryView | null) {
  return { key, ifVersion: shown?.version ?? '0' };
}

function titleOf(what: string, entry: ConfigEntryView | null): string {
  return entry === null ? what : `${what}, version ${entry.version}${entry.author && ` by ${entry.author}`}`;
}

interface ChangedMeanwhileProps {
  readonly change: Change;
  readonly shown: ConfigEntryView | null;
  readonly entry: ConfigEntryView | null;
  readonly onAccept: (entry: ConfigEntryView | null) => void;
}

/** Shows a value that has been written since the dialog opened. Only a click on its button lets the dialog replace that value. */
function ChangedMeanwhile({ change, shown, entry, onAccept }: ChangedMeanwhileProps) {
  if (change.isUnderWay || entry?.version === shown?.version) return null;
  const accept = (): void => {
    change.reset();
    onAccept(entry);
  };
  return (
    <div class="meanwhile">
      <ConfigText
        title={titleOf('The value was changed while this dialog was open. The new value', entry)}
        entry={entry}
      />
      {!entry?.isEncrypted && (
        <ChangeButton change={change} onClick={accept}>
          I have seen this change
        </ChangeButton>
      )}
    </div>
  );
}

interface Draft {
  readonly text: string;
  readonly comment: string;
}

/** Keeps a phone's keyboard from correcting what is typed. */
const verbatim = { autocapitalize: 'off', autocomplete: 'off', spellcheck: false } as const;

interface DraftFieldsProps {
  readonly change: Change;
  readonly draft: Draft;
  readonly onDraft: (draft: Draft) => void;
}

function DraftFields({ change: { isUnderWay }, draft, onDraft }: DraftFieldsProps) {
  return (
    <>
      <label class="config-field">
        Value
        <textarea
          {...verbatim}
          readOnly={isUnderWay}
          value={draft.text}
          onInput={({ currentTarget }) => onDraft({ ...draft, text: currentTarget.value })}
        />
      </label>
      <label class="config-field">
        Comment for the history
        <input
          type="text"
          maxLength={1_000}
          readOnly={isUnderWay}
          value={draft.comment}
          onInput={({ currentTarget }) => onDraft({ ...draft, comment: currentTarget.value })}
        />
      </label>
      <p class="soft">The value is stored in clear, and no program's schema checks it. {effect}</p>
    </>
  );
}

/** Whether a text is a JSON object or array. A number may be JSON by chance. */
function isJsonDocument(text: string): boolean {
  try {
    return typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}
