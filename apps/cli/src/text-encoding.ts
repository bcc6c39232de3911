import { asBuffer } from '@flotilla/protocol';
import { utf8BytesOf } from '@flotilla/runtime';

/** How bytes are written as text on the command line, in input files and in output. */
export type TextEncoding = 'utf8' | 'hex' | 'base64';

const hexPattern = /^(?:[0-9a-f]{2})*$/i;
const base64Pattern = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

/** The bytes that `text` stands for; `undefined` when it is not valid in that encoding. */
export function bytesFromText(text: string, encoding: TextEncoding): Uint8Array | undefined {
  if (encoding === 'hex') return hexPattern.test(text) ? Buffer.from(text, 'hex') : undefined;
  if (encoding === 'base64') return base64Pattern.test(text) ? Buffer.from(text, 'base64') : undefined;
  return utf8BytesOf(text);
}

/** Describes an encoding, for error messages about invalid text. */
export function describeEncoding(encoding: TextEncoding): string {
  if (encoding === 'hex') return 'an even number of hexadecimal digits';
  if (encoding === 'base64') return 'padded base64';
  return 'well-formed Unicode';
}

/** `bytes` as text. Bytes that are not UTF-8 show the replacement character: for display, not for round trips. */
export function textFromBytes(bytes: Uint8Array, encoding: TextEncoding): string {
  return asBuffer(bytes).toString(encoding);
}
