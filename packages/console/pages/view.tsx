import type { ComponentChildren } from 'preact';
import { Notice } from './notice.tsx';
import { clock } from './quantity.ts';
import type { Reading } from './reading.ts';
import { noAnswer, type RequestError } from './request.ts';
import { isOfDirectory } from './source.ts';

interface ReadNoticeProps {
  readonly reading: Reading<unknown>;
  /** What is read, as it stands within a sentence: `the jobs`. */
  readonly what: string;
}

interface ViewProps<Value> extends ReadNoticeProps {
  readonly reading: Reading<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** Shows a value below the words for its state. A stale value loses its colours, so that it does not look well. */
export function View<Value>({ reading, what, children }: ViewProps<Value>) {
  return (
    <>
      <ReadNotice reading={reading} what={what} />
      <div class="view" data-state={reading.state}>
        {reading.value !== undefined && children(reading.value)}
      </div>
    </>
  );
}

/** Says that a view is loading, stale or failed, and why. It is empty while the view is fresh. */
export function ReadNotice({ reading, what }: ReadNoticeProps) {
  const tone = ({ loading: 'busy', fresh: 'busy', stale: 'warning', failed: 'trouble' } as const)[reading.state];
  return <Notice role="status" tone={tone} text={wordsFor(reading, what)} />;
}

function wordsFor({ state, error, atMs }: Reading<unknown>, what: string): string {
  if (state === 'fresh') return '';
  if (state === 'loading') return `Loading ${what} …`;
  const age = state === 'stale' ? `What you see is old, from ${clock(atMs)}.` : `Could not load ${what}.`;
  if (error === undefined) return `${age} Loading ${what} again …`;
  return `${age} ${error.message}${error.isFinal ? '' : ' The page keeps trying.'}${adviceFor(error)}`;
}

/** The console of a shared directory never takes over from its program, and then can only say that the store does not answer. */
function adviceFor({ message, status = 503 }: RequestError): string {
  if (!isOfDirectory || status !== 503 || message === noAnswer) return '';
  return ' If the program that shares this directory has ended, start that program or flotilla console again.';
}
