import { expect, test } from 'vitest';
import { fieldOfText, textOfField } from '../src/indexes/field-text.ts';

test('every kind of field comes back from its text', () => {
  const fields = ['7', '', '0x00', 'a"b', 7.5, -Infinity, -12n, true, Buffer.of(), Buffer.of(0, 255), new Date(-1e15)];
  expect(fields.map(textOfField).map(fieldOfText)).toEqual(fields);
});
