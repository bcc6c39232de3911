import type { Random } from '@flotilla/runtime';

/** The longest input. A parser whose time grows with the square of its input needs seconds for this. */
export const maxInputBytes: number = 256 * 1024;

const borderNumbers = [0, 1, 2, 0x7f, 0x80, 0xff, 0x4000, 0x4001, 0xffff, 0x1_0000, 0x3_ffff, 0x7fff_ffff, 0xffff_ffff];
const tokens = [
  '"',
  '\\',
  '{',
  '}',
  '[',
  ']',
  '\r\n',
  ' ',
  '\t',
  ':',
  '-',
  '1e9',
  '9999999999999999999',
  'null',
  '\xff',
];

/** A copy of `input` with one to four changes. `other` lends pieces. */
export function mutate(input: Uint8Array, other: Uint8Array, random: Random): Buffer {
  let bytes: Buffer = Buffer.from(input);
  for (let left = random.integer(1, 5); left > 0; left -= 1) bytes = changeOnce(bytes, other, random);
  return bytes.subarray(0, maxInputBytes);
}

function changeOnce(bytes: Buffer, other: Uint8Array, random: Random): Buffer {
  const at = placeIn(bytes, random);
  const end = Math.min(bytes.length, at + 2 ** random.integer(0, 7));
  const pick = <T>(from: readonly T[]): T => from[random.integer(0, from.length)] as T;
  const replace = (piece: Uint8Array, upTo: number): Buffer =>
    Buffer.concat([bytes.subarray(0, at), piece, bytes.subarray(upTo)]);
  switch (random.integer(0, 10)) {
    case 0:
      return replace(Buffer.alloc(0), random.integer(0, 4) === 0 ? bytes.length : end);
    case 1:
      return replace(Buffer.from(pick(tokens), 'latin1'), at);
    case 2: {
      const from = placeIn(other, random);
      return replace(other.subarray(from, from + end - at + 1), pick([at, end]));
    }
    case 3: {
      const times = random.integer(0, 40) === 0 ? 2 ** random.integer(8, 17) : random.integer(1, 9);
      const length = Math.min(maxInputBytes, (end - at) * times);
      return length === 0 ? bytes : replace(Buffer.alloc(length, bytes.subarray(at, end)), at);
    }
    case 4:
    case 5: {
      const number = Buffer.alloc(4);
      number.writeUInt32BE(pick(borderNumbers));
      const piece = number.subarray(random.integer(0, 4));
      return replace(pick([true, false]) ? piece : piece.reverse(), at + piece.length);
    }
    case 6:
      return replace(Buffer.of(((bytes[at] ?? 0) + pick([1, -1])) & 0xff), at + 1);
    default:
      return replace(Buffer.of((bytes[at] ?? 0) ^ (1 << random.integer(0, 8))), at + 1);
  }
}

/** Prefers places near bytes that are not zero, because files of pages are mostly zeros. */
function placeIn(bytes: Uint8Array, random: Random): number {
  let at = 0;
  for (let tries = 0; tries < 30; tries += 1) {
    at = random.integer(0, bytes.length + 1);
    if (bytes[at] !== 0) break;
  }
  return Math.min(bytes.length, at + (random.integer(0, 3) === 0 ? random.integer(0, 16) : 0));
}
