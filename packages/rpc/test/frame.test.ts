import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { FrameReader, textFrame } from '../src/frame/frame.ts';

const maxBytes = 300;

/** What a reader makes of bytes that come in pieces. */
function readAll(pieces: readonly Uint8Array[]): string[] {
  const reader = new FrameReader(maxBytes);
  const texts: string[] = [];
  for (const piece of pieces) reader.read(Buffer.from(piece), (payload) => texts.push(payload.toString('latin1')));
  return texts;
}

/** Cuts bytes at some places. */
function cut(bytes: Buffer, places: readonly number[]): Buffer[] {
  const at = [0, ...places.map((place) => place % (bytes.length + 1)), bytes.length].sort((a, b) => a - b);
  return at.slice(1).map((end, index) => bytes.subarray(at[index], end));
}

it('finds the same frames however the bytes are cut', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', '\0', '\n'), maxLength: maxBytes });
  await fc.assert(
    fc.property(fc.array(text), fc.array(fc.nat()), (texts, places) => {
      expect(readAll(cut(Buffer.concat(texts.map(textFrame)), places))).toEqual(texts);
    }),
    { seed: 3, numRuns: 500 },
  );
});

it('takes noise for frames of the length that it says, or refuses it at once', async () => {
  const length = fc.constantFrom([0, 0, 0, 0], [0, 0, 0, 3], [0, 0, 1, 44], [0, 0, 1, 45], [255, 255, 255, 255]);
  const noise = fc.array(fc.oneof(length, fc.array(fc.nat(255), { maxLength: 400 })), { maxLength: 8 });
  await fc.assert(
    fc.property(noise, fc.array(fc.nat()), (parts, places) => {
      const bytes = Buffer.from(parts.flat());
      let end = 0;
      const due: string[] = [];
      let isRefused = false;
      while (end + 4 <= bytes.length && !isRefused) {
        const payloadBytes = bytes.readUInt32BE(end);
        isRefused = payloadBytes > maxBytes;
        if (isRefused || end + 4 + payloadBytes > bytes.length) break;
        due.push(bytes.toString('latin1', end + 4, end + 4 + payloadBytes));
        end += 4 + payloadBytes;
      }
      if (isRefused) expect(() => readAll(cut(bytes, places))).toThrow('the limit is 300');
      else expect(readAll(cut(bytes, places))).toEqual(due);
    }),
    { seed: 5, numRuns: 1_000 },
  );
});
