import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Reader, readString } from '../src/wire.ts';

test('short strings read as protobufjs reads them, whatever was read before, malformed ones too', async () => {
  const outcome = (bytes: number[], read: (reader: Reader) => string) => {
    const reader = Reader.create(Buffer.from(bytes));
    try {
      return [read(reader), reader.pos];
    } catch {
      return 'refused';
    }
  };
  const text = fc.array(fc.constantFrom(0, 0x61, 0xa9, 0xc3, 0xe9, 0xfd), { maxLength: 4 });
  const agrees = fc.property(fc.nat(3), text, (length, rest) => {
    expect(outcome([length, ...rest], readString)).toEqual(outcome([length, ...rest], (reader) => reader.string()));
  });
  await fc.assert(agrees, { seed: 1, numRuns: 2_000 });
});
