import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FrameReader, frameOf } from '../src/grpc/grpc-message.ts';

test('finds the messages again, however their bytes are cut', async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 8 });
  await fc.assert(
    fc.property(messages, fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1 }), (sent, cuts) => {
      const bytes = Buffer.concat(sent.map((message) => frameOf(message)));
      const reader = new FrameReader(1_000);
      const found: Buffer[] = [];
      for (let position = 0, cut = 0; position < bytes.length; cut += 1) {
        const end = position + (cuts[cut % cuts.length] ?? 1);
        found.push(...reader.push(bytes.subarray(position, end)));
        position = end;
      }
      expect(found.map((one) => one.toString('hex'))).toEqual(sent.map((one) => Buffer.from(one).toString('hex')));
    }),
    { seed: 1, numRuns: 200 },
  );
});

test('refuses a message that is too large before it has come, and a compressed one', () => {
  expect(() => new FrameReader(10).push(frameOf(Buffer.alloc(11)).subarray(0, 5))).toThrow('tooLarge');
  expect(() => new FrameReader(10).push(Buffer.from([1, 0, 0, 0, 1, 0]))).toThrow('compressed');
});
