// Tuple keys as people type them, which is how `tupleTextOf` shows them: `["user", 7, 12n, true, 0x00ff]`.
import { encodeTuple, type TupleKey } from '@flotilla/transaction';

type Part = TupleKey[number];

/** A text that is no tuple. */
class TupleTextError extends Error {
  override readonly name = 'TupleTextError';
  readonly code = 'invalidArgument';
}

/** The bytes of a typed tuple, whose brackets may be left out. @throws {Error} with code `invalidArgument` that names the bad part. */
export function keyOfTupleText(text: string): Uint8Array {
  const parts: Part[] = [];
  let rest = text.trim().replace(/^\[/, '').replace(/\]$/, '').trim();
  while (rest !== '') {
    const [whole, token = rest] = /^("(?:[^"\\]|\\.)*"|[^\s,"]+)\s*(?:,\s*|$)/.exec(rest) ?? [];
    const part = whole === undefined ? undefined : partOf(token);
    if (whole === undefined || part === undefined) {
      throw new TupleTextError(
        `part ${parts.length + 1} of the tuple cannot be read; write a tuple like ["user", 7, 12n, true, 0x00ff]`,
      );
    }
    parts.push(part);
    rest = rest.slice(whole.length);
  }
  return encodeTuple('key', parts);
}

function partOf(token: string): Part | undefined {
  if (/^0x([0-9a-f]{2})*$/i.test(token)) return Buffer.from(token.slice(2), 'hex');
  if (/^-?\d+n$/.test(token)) return BigInt(token.slice(0, -1));
  if (/^-?Infinity$/.test(token)) return Number(token);
  try {
    const part: unknown = JSON.parse(token);
    return typeof part === 'object' ? undefined : (part as Part);
  } catch {
    return undefined;
  }
}
