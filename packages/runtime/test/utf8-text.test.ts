import { expect, test } from 'vitest';
import { utf8BytesOf } from '../src/index.ts';

test.each(['', 'x'.repeat(47), 'x'.repeat(48)])(
  'texts behind %j become UTF-8, unless they have half of a surrogate pair',
  (head) => {
    for (const tail of ['', '\0', '\x7f', '\x80', 'Ā', '⛵', '🚢'])
      expect(utf8BytesOf(head + tail)).toEqual(Buffer.from(head + tail));
    for (const half of ['\ud83d', '\udea2x']) expect(utf8BytesOf(head + half)).toBeUndefined();
  },
);
