// Tuple keys as people read and type them: `["user", 7, 12n, true, 0x00ff]`.
import { decodeTuple, encodeTuple, type TupleKey } from '@flotilla/transaction';

type Part = TupleKey[number];

/** A text that is no tuple. */
class TupleTextError extends Error {
  override readonly name = 'TupleTextError';
  readonly code = 'invalidArgument';
}

/**
 * The text of a key whose bytes are exactly those of a tuple. A collection does not store which kind of keys it has, but a tuple begins
 * with a control character, so that no printable key is taken for one.
 */
export function tupleTextOf(key: Uint8Array): string | undefined {
  try {
    const tuple = decodeTuple(key);
    const isExact = tuple.length > 0 && Buffer.compare(encodeTuple('key', tuple), key) === 0;
    return isExact ? `[${tuple.map(textOfPart).join(', ')}]` : undefined;
  } catch {
    return undefined;
  }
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

function textOfPart(part: Part): string {
  if (typeof part === 'string') return JSON.stringify(part);
  if (typeof part === 'bigint') return `${part}n`;
  return typeof part === 'object' ? `0x${Buffer.from(part).toString('hex')}` : String(part);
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
