import type { Reading } from './reading.ts';
import { ReadNotice } from './view.tsx';

/** Explains why the data on a page are stale or missing, for as long as they are. */
export function ConnectionNotice({ live }: { readonly live: Reading<object> }) {
  return <ReadNotice reading={live} what="the page" />;
}
