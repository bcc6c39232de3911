import { isBuiltInError } from '@flotilla/runtime';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { LoadInput } from './load-input.ts';

/** An input as UTF-8, however it was saved. Offsets count its bytes in UTF-8, which are those of the input if it is UTF-8 itself. */
export interface TextInput {
  readonly name: string;
  readonly isResumable: boolean;
  /** Size in UTF-8; `undefined` when it is not known. */
  readonly totalBytes: number | undefined;
  /** The first bytes, which may end in the middle of a line. */
  readonly sample: Buffer;
  /** Bytes from `offset` on. */
  read(offset: number): AsyncIterable<Uint8Array>;
}

/**
 * Decodes an input as UTF-8 or UTF-16 according to its byte order mark, or as `charset`. UTF-8 is handed on byte for byte.
 *
 * @throws {CommandError} when the input is no text, or `charset` is unknown.
 */
export async function openText(input: LoadInput, charset: string | undefined): Promise<TextInput> {
  const sample = Buffer.from(await input.sample());
  const encoding = knownEncoding(charset ?? byteOrderMarks[sample.toString('hex', 0, 2)] ?? 'utf-8');
  const { name, isResumable, totalBytes } = input;
  const decodedSample = new TextDecoder(encoding, { ignoreBOM: true }).decode(sample, { stream: true });
  if (charset === undefined) refuseBinary(sample, decodedSample, name);
  if (encoding === 'utf-8') return { name, isResumable, totalBytes, sample, read: (offset) => input.read(offset) };
  return {
    name,
    isResumable,
    totalBytes: undefined,
    sample: Buffer.from(decodedSample),
    read: (offset) => skipBytes(decode(input.read(0), encoding, name), offset),
  };
}

const { badData } = exitCode;
const byteOrderMarks: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

/** Binary formats in which tables often arrive: their first bytes in hex, their names, and the way to get text out of them. */
const containers = [
  ['1f8b08', 'compressed with gzip', 'pipe it in with gunzip -c FILE, and give - as the file'],
  ['504b0304', 'a zip archive or a workbook (.xlsx, .ods)', 'unpack it, or save the sheet as CSV'],
  ['d0cf11e0', 'an Office document, such as a workbook (.xls)', 'save the sheet as CSV'],
] as const;

function refuseBinary(sample: Buffer, text: string, name: string): void {
  for (const [magic, kind, hint] of containers) {
    if (sample.toString('hex', 0, 4).startsWith(magic)) throw new CommandError(`${name} is ${kind}`, badData, { hint });
  }
  // Valid UTF-8 all the same, which would be stored with its zeros.
  if (/^.{0,8}(?:[^\0]\0+){4}/s.test(text)) {
    throw new CommandError(`${name} has zero bytes between its characters`, badData, {
      hint: 'save it as UTF-8, or name its encoding, such as --charset utf-16le; --charset utf-8 keeps the zero bytes',
    });
  }
}

function knownEncoding(charset: string): string {
  try {
    return new TextDecoder(charset).encoding;
  } catch (cause) {
    throw new CommandError(`--charset ${charset}: not known here; utf-16le and windows-1252 are`, exitCode.usage, {
      cause,
    });
  }
}

async function* decode(chunks: AsyncIterable<Uint8Array>, encoding: string, name: string): AsyncGenerator<Uint8Array> {
  // The marks stay: whoever reads the lines drops them, also those that `cat` has left in the middle.
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  try {
    for await (const chunk of chunks) yield Buffer.from(decoder.decode(chunk, { stream: true }));
    yield Buffer.from(decoder.decode());
  } catch (cause) {
    if (!isBuiltInError(cause, 'TypeError')) throw cause;
    throw new CommandError(`${name} is not valid ${encoding.toUpperCase()}`, badData, { cause });
  }
}

async function* skipBytes(chunks: AsyncIterable<Uint8Array>, count: number): AsyncGenerator<Uint8Array> {
  let left = count;
  for await (const chunk of chunks) {
    if (left < chunk.length) yield left === 0 ? chunk : chunk.subarray(left);
    left = Math.max(0, left - chunk.length);
  }
}
