import type { Live } from './live.ts';
import { Notice } from './notice.tsx';
import { source } from './source.ts';

/** Explains why the data on a page are stale or missing, for as long as they are. */
export function ConnectionNotice({ live }: { readonly live: Live<object> }) {
  return <Notice role="status" text={noticeOf(live)} />;
}

function noticeOf({ isConnected, failures, values }: Live<object>): string {
  const outcome = Object.keys(values).length === 0 ? '' : 'What you see is old. ';
  if (!isConnected)
    return `This ${source} does not answer. ${outcome}The page goes on by itself when the ${source} is back.`;
  const reasons = [...new Set(Object.values(failures))];
  return reasons.length === 0 ? '' : `${outcome}${reasons.map(sentence).join(' ')}`;
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
