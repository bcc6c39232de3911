import type { JobErrorView, JobValueView } from '../src/api/queues.ts';
import { fromBase64, labelOf, labelOfBeginning } from './byte-text.ts';

/** The value of a job or a schedule, as far as it was sent. */
export function valueText(value: JobValueView | undefined): string {
  if (value === undefined) return '';
  const beginning = fromBase64(value.beginning);
  return value.structured ?? (beginning.length < value.bytes ? labelOfBeginning(beginning) : labelOf(beginning));
}

/** An error without its stack: `Error [ECONNRESET]: socket hang up`. */
export function errorHeadline({ code, message, name }: JobErrorView): string {
  const kind = code === undefined ? name : `${name} [${code}]`;
  return message === '' ? kind : `${kind}: ${message}`;
}
