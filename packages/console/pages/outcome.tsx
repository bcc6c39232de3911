// The message about the last change. The shell shows it, because the dialog or the row that began the change is often gone by then.
import { useEffect, useState } from 'preact/hooks';
import { Notice } from './notice.tsx';

interface Outcome {
  readonly tone: 'busy' | 'good' | 'trouble';
  readonly text: string;
}

const none: Outcome = { tone: 'good', text: '' };
let show: ((outcome: Outcome) => void) | undefined;

/** Shows a message in place of the last one, until the user's next action. Without an argument, removes the last one. */
export function announce(outcome: Outcome = none): void {
  show?.(outcome);
}

/** The place of the message, at the lower edge of the window. */
export function OutcomeBar() {
  const [outcome, setOutcome] = useState(none);
  useEffect(() => {
    show = setOutcome;
    const listening = new AbortController();
    const options = { capture: true, signal: listening.signal };
    const clear = (): void => setOutcome((shown) => (shown.tone === 'busy' ? shown : none));
    const onClick = ({ detail, target }: MouseEvent): void => {
      if (detail <= 1 && target instanceof Element && target.closest('a, button, summary')) clear();
    };
    addEventListener('click', onClick, options);
    for (const type of ['input', 'submit', 'popstate']) addEventListener(type, clear, options);
    return () => listening.abort();
  }, []);
  return (
    <div class="outcome">
      <Notice role="status" {...outcome} />
    </div>
  );
}
