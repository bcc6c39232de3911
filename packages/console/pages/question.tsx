import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

/** The properties of a confirmation dialog. */
export interface QuestionProps {
  readonly title: string;
  /** The label of the button that confirms. */
  readonly answer: string;
  readonly children: ComponentChildren;
  readonly onAnswer: () => void;
  readonly onCancel: () => void;
}

/** Asks before something is changed; Escape cancels, and nothing is done by pressing Enter at once. */
export function Question({ title, answer, children, onAnswer, onCancel }: QuestionProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog class="question" ref={dialog} onClose={onCancel} aria-labelledby="question-title">
      <h2 id="question-title">{title}</h2>
      {children}
      <div class="controls">
        <button type="button" onClick={() => dialog.current?.close()}>
          Cancel
        </button>
        <button type="button" class="danger" onClick={onAnswer}>
          {answer}
        </button>
      </div>
    </dialog>
  );
}
