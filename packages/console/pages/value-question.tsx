// From "Save" to the write: the node checks the entry, and the user confirms it as it will be stored.
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { DataValue, EntryCheck, EntryPut } from '../src/api/data.ts';
import { visibleText } from '../src/visible-text.ts';
import type { Change } from './change.ts';
import { ChangeDialog } from './change-controls.tsx';
import { nameOfKey, type TypedKey, useTypedKey } from './key-format.tsx';
import { Notice } from './notice.tsx';
import { useRead } from './read.ts';
import { sentence } from './sentence.ts';
import { PresentValue } from './value-draft.tsx';
import { ReadNotice } from './view.tsx';

/** A write that the user has asked for, and not yet confirmed. */
export interface PutProposal {
  /** An existing key as base64, or a new one as it was typed. */
  readonly key: { readonly key: string } | TypedKey;
  readonly content: Pick<EntryPut, 'structured' | 'ttlMs' | 'value'>;
  /** What the key held when the user asked. */
  readonly shown: DataValue;
}

/** The fields of a request by which it changes only what was shown. */
export function conditionOf(collection: string | undefined, { value, version }: DataValue): object {
  return collection === undefined ? { before: value } : { in: collection, ifVersion: version ?? null };
}

interface PutQuestionProps {
  readonly collection: string | undefined;
  readonly proposal: PutProposal;
  readonly change: Change<object>;
  readonly onClose: () => void;
  /** Warnings for the confirmation. */
  readonly children: ComponentChildren;
}

/** Says why an entry is refused, or else asks whether to write it. */
export function PutQuestion({ change, children, collection, onClose, proposal }: PutQuestionProps) {
  const [isForced, setForced] = useState(false);
  const isNew = 'typed' in proposal.key;
  const typed = useTypedKey('typed' in proposal.key ? proposal.key : { typed: '', format: 'text' });
  const key = 'key' in proposal.key ? proposal.key.key : typed.value;
  const body = { key, ...conditionOf(collection, proposal.shown), ...proposal.content };
  const isChecked = collection !== undefined && key !== undefined;
  const check = useRead<EntryCheck>('api/data/check', {}, { body, isEnabled: isChecked });
  // Once the dialog is open, it stays until the outcome is known. Only a refusal by the node leads back to the check.
  const hasPassed = useRef(false);
  const { misfit, shape, tuple } = check.value ?? {};
  if (change.error?.needsForce) hasPassed.current = false;
  hasPassed.current ||=
    key !== undefined && (!isChecked || (shape !== undefined && (misfit === undefined || isForced)));

  if (key === undefined) {
    if (!typed.error?.isFinal) return <ReadNotice reading={typed} what="the check of this key" />;
    return <Notice role="alert" tone="trouble" text={`This key cannot be read. ${typed.error.message}`} />;
  }
  const name = visibleText(nameOfKey({ key, ...(tuple !== undefined && { tuple }) }));
  if (!hasPassed.current) {
    if (check.error?.status === 400) {
      return <Notice role="alert" tone="trouble" text={`This entry cannot be saved. ${check.error.message}`} />;
    }
    if (misfit === undefined) return <ReadNotice reading={check} what="the check of this entry" />;
    const force = (): void => {
      change.reset();
      setForced(true);
    };
    return (
      <div class="notice misfit" data-tone="trouble" role="alert">
        <p>
          Nothing was written, because <strong>{name}</strong> does not fit its collection. {sentence(misfit)}
        </p>
        <button type="button" class="danger" onClick={force}>
          Write it anyway …
        </button>
      </div>
    );
  }
  return (
    <ChangeDialog
      change={change}
      title={isNew ? 'Write this new key?' : 'Write this value?'}
      confirm={isForced ? 'Write it anyway' : 'Write it'}
      onConfirm={() => change.start({ ...body, force: isForced })}
      onClose={onClose}
    >
      <KeyInSpace name={name} collection={collection} />
      {isNew && shape !== undefined && (
        <p>The key is stored as {tuple === undefined ? shape : `a tuple of the shape ${shape}`}.</p>
      )}
      {isForced && misfit !== undefined && <p>Programs may not find this entry, or fail on it. {sentence(misfit)}</p>}
      {children}
      {isNew && change.error?.status === 409 && <ExistingValue collection={collection} name={key} />}
      <p>Applications see the change at once, and there is no way back.</p>
    </ChangeDialog>
  );
}

/** Names the key that a change is about. Quotes show the spaces at its ends. */
export function KeyInSpace({ collection, name }: { readonly collection: string | undefined; readonly name: string }) {
  return (
    <p>
      <strong class="spaced">{name === name.trim() ? name : `“${name}”`}</strong>
      {collection !== undefined && ` in the collection ${collection}`}
    </p>
  );
}

function ExistingValue({ collection, name }: { readonly collection: string | undefined; readonly name: string }) {
  const { value } = useRead<DataValue>('api/data/value', { in: collection, key: name });
  return value === undefined ? null : <PresentValue value={value} />;
}
