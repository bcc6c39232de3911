// Jobs, their errors and their values as the commands print them.
import { type JobError, type JobInfo, structuredText } from '@flotilla/transaction';

const labelWidth = 'caused by  '.length;

/** A time to the second, in UTC; nothing for none. */
export function timeText(time: Date | undefined): string {
  return time === undefined ? '' : time.toISOString().replace(/\.\d+Z$/, 'Z');
}

/** The stored value of a job or a schedule. */
export function valueText(value: Uint8Array | undefined): string | undefined {
  return value && (structuredText(value) ?? Buffer.from(value).toString());
}

/** A job or a schedule as one line of JSON, with its value as text. */
export function jsonLine(item: { readonly value: Uint8Array | undefined }): string {
  return `${JSON.stringify({ ...item, value: valueText(item.value) })}\n`;
}

/** An error without its stack and causes: `Error [ECONNRESET]: socket hang up`. */
export function errorHeadline({ code, message, name }: JobError): string {
  const kind = code === undefined ? name : `${name} [${code}]`;
  return message === '' ? kind : `${kind}: ${message}`;
}

/** All that is known of a job. Further lines of a text are indented, so that none can pass for another field. */
export function jobReport(job: JobInfo<Uint8Array>): string {
  const fields: [label: string, text: string | undefined][] = [
    ['id', job.id],
    ['state', job.state],
    ['attempts', String(job.attempts)],
    ['since', timeText(job.since)],
    ['due at', job.dueAt && timeText(job.dueAt)],
    ['value', valueText(job.value)],
  ];
  for (let error = job.lastError; error !== undefined; error = error.cause) {
    fields.push([error === job.lastError ? 'error' : 'caused by', errorHeadline(error) + stackLines(error)]);
  }
  const lineBreak = `\n${' '.repeat(labelWidth)}`;
  return fields
    .map(([label, text]) =>
      text === undefined ? '' : `${label.padEnd(labelWidth)}${text.replace(/\r\n?|\n/g, lineBreak)}\n`,
    )
    .join('');
}

/** The stack, beginning with a line break. Its own headline is left out where it only repeats the message. */
function stackLines({ message, stack }: JobError): string {
  if (stack === undefined || stack === '') return '';
  const afterName = stack.replace(/^[^:\n]*(: )?/, '');
  return `${afterName}\n`.startsWith(`${message}\n`) ? afterName.slice(message.length) : `\n${stack}`;
}
