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
 * @throws {CommandError} when the input looks like another encoding than it says, or `charset` is unknown.
 */
export async function openText(input: LoadInput, charset: string | undefined): Promise<TextInput> {
  const sample = Buffer.from(await input.sample());
  if (charset === undefined) refuseContainer(sample, input.name);
  const encoding = charset === undefined ? encodingOf(sample, input.name) : knownEncoding(charset);
  const { name, isResumable, totalBytes } = input;
  if (encoding === 'utf-8') return { name, isResumable, totalBytes, sample, read: (offset) => input.read(offset) };
  const decodedSample = Buffer.from(new TextDecoder(encoding, { ignoreBOM: true }).decode(sample, { stream: true }));
  return {
    name,
    isResumable,
    totalBytes: undefined,
    sample: decodedSample,
    read: (offset) => skipBytes(decode(input.read(0), encoding, name), offset),
  };
}

const { badData } = exitCode;

/** Binary formats in which tables often arrive: their first bytes in hex, their names, and the way to get text out of them. */
const containers = [
  ['1f8b08', 'compressed with gzip', 'pipe it in with gunzip -c FILE, and give - as the file'],
  ['504b0304', 'a zip archive or a workbook (.xlsx, .ods)', 'unpack it, or save the sheet as CSV'],
  ['d0cf11e0', 'an Office document, such as a workbook (.xls)', 'save the sheet as CSV'],
] as const;

function refuseContainer(sample: Buffer, name: string): void {
  for (const [magic, kind, hint] of containers) {
    if (sample.toString('hex', 0, 4).startsWith(magic)) throw new CommandError(`${name} is ${kind}`, badData, { hint });
  }
}

/** The encoding that the first bytes tell. Source: the byte order marks of Unicode. */
function encodingOf(sample: Buffer, name: string): 'utf-8' | 'utf-16le' | 'utf-16be' {
  const mark = sample.subarray(0, 4).toString('hex');
  if (mark === 'fffe0000' || mark === '0000feff') {
    throw new CommandError(`${name} is saved as UTF-32; save it as UTF-8`, badData);
  }
  if (mark.startsWith('fffe')) return 'utf-16le';
  if (mark.startsWith('feff')) return 'utf-16be';
  // In UTF-16 every other byte of a Latin text is 0.
  const zeros = [0, 0];
  for (const [position, byte] of sample.entries()) if (byte === 0) zeros[position % 2]! += 1;
  const [even = 0, odd = 0] = zeros;
  if (Math.max(even, odd) * 4 > sample.length && Math.min(even, odd) * 20 < Math.max(even, odd)) {
    const likely = odd > even ? 'utf-16le' : 'utf-16be';
    throw new CommandError(`${name} has no byte order mark and looks like ${likely.toUpperCase()}`, badData, {
      hint: `--charset ${likely} reads it as that, --charset utf-8 takes its zero bytes as they are`,
    });
  }
  return 'utf-8';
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
