import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';
import { type Change, failureText, underWayText } from './change.ts';
import { useModal } from './modal.ts';
import { Notice } from './notice.tsx';

interface OfChange {
  readonly change: Change<never>;
}

/** Says that a change is under way, or why it has failed. */
export function ChangeNotice({ change: { error, isUnderWay } }: OfChange) {
  return (
    <>
      <Notice role="status" tone="busy" text={isUnderWay ? underWayText : ''} />
      <Notice role="alert" tone="trouble" text={error === undefined ? '' : failureText(error)} />
    </>
  );
}

interface ChangeButtonProps extends OfChange {
  /** Without it, the button submits its form. */
  readonly onClick?: (() => void) | undefined;
  readonly class?: string | undefined;
  readonly 'aria-label'?: string | undefined;
  readonly children: ComponentChildren;
}

/**
 * A button that does nothing while a change is under way, and keeps the focus meanwhile. It also ignores the second half of a double
 * click, whose first half may have been meant for another button at the same place.
 */
export function ChangeButton({ change, onClick, ...attributes }: ChangeButtonProps) {
  return (
    <button
      {...attributes}
      type={onClick === undefined ? 'submit' : 'button'}
      aria-disabled={change.isUnderWay}
      onClick={(event) => (change.isUnderWay || event.detail > 1 ? event.preventDefault() : onClick?.())}
    />
  );
}

interface ChangeDialogProps extends OfChange {
  readonly title: string;
  /** The label of the button that confirms. */
  readonly confirm: string;
  readonly onConfirm: () => void;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** Asks before a change, and stays open until its outcome is known. Escape cancels, and Enter confirms only in a field. */
export function ChangeDialog({ change, title, confirm, onConfirm, onClose, children }: ChangeDialogProps) {
  const dialog = useModal();
  const titleId = useId();
  const onClosed = (): void => {
    // A browser that does not know `closedby` lets Escape through.
    if (change.isUnderWay) dialog.current?.showModal();
    else {
      change.reset();
      onClose();
    }
  };
  return (
    <dialog
      class="question"
      ref={dialog}
      closedby={change.isUnderWay ? 'none' : 'closerequest'}
      onClose={onClosed}
      aria-labelledby={titleId}
    >
      <h2 id={titleId}>{title}</h2>
      <form
        noValidate
        onSubmit={(event) => {
          event.preventDefault();
          onConfirm();
        }}
      >
        {children}
        {/* Enter submits a form of several fields only if it has such a button. */}
        <button type="submit" hidden />
      </form>
      <ChangeNotice change={change} />
      <div class="controls">
        <ChangeButton change={change} onClick={() => dialog.current?.close()}>
          {change.error?.isUnchanged === false ? 'Close' : 'Cancel'}
        </ChangeButton>
        <ChangeButton change={change} class="danger" onClick={onConfirm}>
          {confirm}
        </ChangeButton>
      </div>
    </dialog>
  );
}
