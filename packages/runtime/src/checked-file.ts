import { createHash } from 'node:crypto';
import { replaceFileDurably } from './durable-files.ts';
import { readIfThere } from './optional-files.ts';

/*
 * A small file that must survive damage. It is one line of JSON whose last field, `checksum`, is the beginning of the SHA-256 of the
 * object without that field. A second file, `PATH.copy`, holds the same line and is read when the first is damaged or missing.
 */

/** The fields of a checked file, without the checksum. */
export type CheckedRecord = Readonly<Record<string, unknown>>;

/** What was found at the path of a checked file. */
export type CheckedFile =
  | { readonly type: 'missing' | 'damaged' }
  | { readonly type: 'read'; readonly record: CheckedRecord; readonly isFromCopy: boolean };

/** Writes a checked file durably. The copy is written first, so that it is never older than the file. */
export async function writeCheckedFile(path: string, record: object): Promise<void> {
  const text = withChecksum(record);
  await replaceFileDurably(`${path}.copy`, text);
  await replaceFileDurably(path, text);
}

/**
 * Reads a checked file, or else its copy. `parseUnchecked` reads the file as earlier versions wrote it, without a checksum, and returns
 * `undefined` for any other text.
 *
 * @throws the system's error when a file exists and cannot be read.
 */
export async function readCheckedFile(
  path: string,
  parseUnchecked: (text: string) => CheckedRecord | undefined,
): Promise<CheckedFile> {
  const text = (await readIfThere(path))?.toString();
  const record = text === undefined ? undefined : (parseCheckedText(text) ?? parseUnchecked(text));
  if (record !== undefined) return { type: 'read', record, isFromCopy: false };
  const copy = (await readIfThere(`${path}.copy`))?.toString();
  const copied = copy === undefined ? undefined : parseCheckedText(copy);
  if (copied !== undefined) return { type: 'read', record: copied, isFromCopy: true };
  return { type: text === undefined && copy === undefined ? 'missing' : 'damaged' };
}

/** The record in the text of a checked file; `undefined` unless every byte is as it was written. */
export function parseCheckedText(text: string): CheckedRecord | undefined {
  try {
    const { checksum: _checksum, ...record } = JSON.parse(text) as CheckedRecord;
    return withChecksum(record) === text ? record : undefined;
  } catch {
    return undefined;
  }
}

function withChecksum(record: object): string {
  const checksum = createHash('sha256').update(JSON.stringify(record)).digest('hex').slice(0, 16);
  return `${JSON.stringify({ ...record, checksum })}\n`;
}
