import { useRef, useState } from 'preact/hooks';
import type { DataKinds, DataValue } from '../src/api/data.ts';
import { useCardFocus } from './card-focus.ts';
import { useChange } from './change.ts';
import { ChangeButton, ChangeDialog } from './change-controls.tsx';
import { useDraftGuard } from './draft-guard.ts';
import { EntryFactList, type ExpiryChoice, ExpiryField, ttlOf } from './entry-fields.tsx';
import { KeyField, type KeyFormat, nameOfKey } from './key-format.tsx';
import { ElsewhereHint } from './key-space-bar.tsx';
import { Notice } from './notice.tsx';
import { useRead } from './read.ts';
import type { Reading } from './reading.ts';
import { post } from './request.ts';
import { PresentValue, type ShownPair, useDraft, ValueField, ValueWarnings } from './value-draft.tsx';
import { conditionOf, KeyInSpace, type PutProposal, PutQuestion } from './value-question.tsx';
import { ReadNotice } from './view.tsx';

interface EditorProps {
  /** `undefined` for a raw key. */
  readonly collection: string | undefined;
  readonly isEditable: boolean;
  /** The kind of the collection's values, which decides the format of a draft. */
  readonly values: DataKinds['values'];
  readonly onClose: () => void;
}

/** Opens the editor of a key, given as base64. The editor stays when the key changes or goes, and so does its draft. */
export function ChosenKey({ name, ...editing }: EditorProps & { readonly name: string }) {
  const present = useRead<DataValue>('api/data/value', { in: editing.collection, key: name });
  const first = useRef<ShownPair | undefined>(undefined);
  const { value } = present;
  if (value !== undefined && value.value !== null) first.current ??= { ...value, key: name, value: value.value };
  if (first.current !== undefined) return <ValueEditor {...editing} pair={first.current} present={present} />;
  if (value === undefined) return <ReadNotice reading={present} what="the value" />;
  return (
    <>
      <p class="notice">This key is gone.</p>
      {editing.collection === undefined && <ElsewhereHint name={name} />}
    </>
  );
}

interface ValueEditorProps extends EditorProps {
  /** The format in which a new key is typed at first. */
  readonly keyFormat?: KeyFormat;
  /** What the draft begins with; absent for a new key. */
  readonly pair?: ShownPair;
  /** The same key as it is now. */
  readonly present?: Reading<DataValue>;
}

/** Shows a value, and changes it after a confirmation. A change holds only for the value that was last shown. */
export function ValueEditor({
  collection,
  isEditable,
  keyFormat = 'text',
  onClose,
  pair,
  present,
  values,
}: ValueEditorProps) {
  const draft = useDraft({ collection, pair, values });
  const [newKey, setNewKey] = useState({ typed: '', format: keyFormat });
  const [chosenExpiry, setExpiry] = useState<ExpiryChoice>({ kind: 'kept', seconds: '3600' });
  const guard = useDraftGuard(draft.isEdited || newKey.typed !== '');
  const onDone = (): void => {
    guard.release();
    onClose();
  };
  const [flaw, setFlaw] = useState('');
  const [proposal, setProposal] = useState<PutProposal | undefined>(undefined);
  const [doomed, setDoomed] = useState<DataValue | undefined>(undefined);
  const put = useChange({
    send: (body: object) => post('api/data/put', body),
    done: () => 'The key was written.',
    onDone,
  });
  const remove = useChange({
    send: (shown: DataValue) => post('api/data/delete', { key: pair?.key, ...conditionOf(collection, shown) }),
    done: () => 'The key was deleted.',
    onDone,
  });
  const busy = remove.isUnderWay ? remove : put;
  // A change reads the key again before it ends, and its own effect is not that of somebody else.
  const shown = useRef<DataValue>({ value: null });
  if (!busy.isUnderWay) shown.current = present?.value ?? shown.current;
  const now = shown.current;
  const isOutdated = (seen: DataValue): boolean => seen.value !== now.value || seen.version !== now.version;
  const isRefused = ({ error }: Pick<typeof put, 'error'>, seen: DataValue | undefined): boolean =>
    error?.status === 409 && seen !== undefined && isOutdated(seen);
  const wasOvertaken = isRefused(put, proposal?.shown) || isRefused(remove, doomed);
  const isChanged = pair !== undefined && isOutdated(pair);
  const exists = now.value !== null;
  const expiry: ExpiryChoice =
    !exists && chosenExpiry.kind === 'kept' ? { ...chosenExpiry, kind: 'never' } : chosenExpiry;
  const endsExpiry = expiry.kind === 'never' && (exists ? now : pair)?.expiresAtMs !== undefined;

  const attempt = (action: () => void): void => {
    try {
      action();
      setFlaw('');
    } catch (error) {
      setFlaw((error as Error).message);
    }
  };
  const ask = (next: { readonly proposal?: PutProposal; readonly doomed?: DataValue }): void => {
    put.reset();
    remove.reset();
    setProposal(next.proposal);
    setDoomed(next.doomed);
  };
  const propose = (): void => {
    if (pair === undefined && newKey.typed === '') throw new Error('The key is empty.');
    const value = draft.isEdited || now.value === null ? draft.content() : { value: now.value };
    const content = { ...value, ...(collection === undefined ? {} : ttlOf(expiry)) };
    ask({ proposal: { key: pair ?? newKey, content, shown: now } });
  };
  const name = pair === undefined ? 'New key' : nameOfKey(pair);
  const card = useCardFocus();
  return (
    <section ref={card} tabIndex={-1} class="card editor" aria-label={pair === undefined ? name : `Value of ${name}`}>
      <header>
        <h2>{name}</h2>
        <ChangeButton change={busy} onClick={() => guard.mayLeave() && onClose()}>
          Close
        </ChangeButton>
      </header>
      {present !== undefined && <ReadNotice reading={present} what="the value" />}
      <div onInput={() => ask({})}>
        {pair === undefined && <KeyField value={newKey} hasTuples={collection !== undefined} onChange={setNewKey} />}
        {now.version !== undefined && <EntryFactList facts={now} />}
        <ValueField draft={draft} isEditable={isEditable} attempt={attempt} />
        {isEditable && collection !== undefined && (
          <ExpiryField choice={expiry} canKeep={exists} onChange={setExpiry} />
        )}
      </div>
      <Notice role="alert" tone="trouble" text={flaw} />
      <Notice role="alert" text={isChanged ? newsOf(now, draft.isEdited, wasOvertaken) : ''} />
      {isChanged && <PresentValue value={now} />}
      {proposal !== undefined && !wasOvertaken && (
        <PutQuestion collection={collection} proposal={proposal} change={put} onClose={() => ask({})}>
          {isChanged && exists && draft.isEdited && <p>This replaces the value that was written meanwhile.</p>}
          {endsExpiry && <p>The key will no longer expire.</p>}
          {draft.notation === undefined && <ValueWarnings draft={draft} />}
        </PutQuestion>
      )}
      {isEditable && (
        <div class="controls">
          <button type="button" onClick={() => attempt(propose)}>
            Save …
          </button>
          {exists && (
            <button type="button" class="danger" onClick={() => ask({ doomed: now })}>
              Delete …
            </button>
          )}
        </div>
      )}
      {doomed !== undefined && !wasOvertaken && (
        <ChangeDialog
          change={remove}
          title="Delete this key?"
          confirm="Delete it"
          onConfirm={() => remove.start(doomed)}
          onClose={() => ask({})}
        >
          <KeyInSpace name={name} collection={collection} />
          <p>Applications see the change at once, and there is no way back.</p>
        </ChangeDialog>
      )}
    </section>
  );
}

function newsOf({ value }: DataValue, isEdited: boolean, wasOvertaken: boolean): string {
  const saving = isEdited
    ? 'Your draft is kept above, and saving it replaces the present value below.'
    : 'You have not edited the value, so saving keeps the present one below.';
  const news =
    value === null
      ? 'The key was deleted meanwhile. Your draft is kept, and saving it writes the key again.'
      : `The key was changed meanwhile. ${saving}`;
  return wasOvertaken ? `Nothing was changed. ${news}` : news;
}
