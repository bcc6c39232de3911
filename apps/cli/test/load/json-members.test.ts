import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { membersOf, objectText } from '../../src/load/json-members.ts';

const text = fc.string({ unit: fc.constantFrom(...'"\\{}[],: \n\u00a0a1') });
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(text, fc.integer(), fc.constantFrom(null, true)),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(text, tie('value'), { maxKeys: 3 }),
  ),
}));

it('finds the members of an object, whatever signs its strings hold and however it is indented', async () => {
  await fc.assert(
    fc.asyncProperty(fc.dictionary(text, value), fc.constantFrom('', ' ', '\t\r'), async (object, indent) => {
      const members = membersOf(`${indent}${JSON.stringify(object, null, indent)}${indent}`);
      expect([...(members ?? [])]).toEqual(Object.entries(object).map(([name, one]) => [name, JSON.stringify(one)]));
      expect(members && objectText(members)).toBe(JSON.stringify(object));
    }),
  );
});

it('keeps the digits of numbers and the escapes of values, and takes the last of two members with one name', () => {
  const members = membersOf('{"a" : 1, "b":[ 1.50 , "\\u0041 " ], "\\u0061":12345678901234567890 }');
  expect(members && objectText(members)).toBe('{"a":12345678901234567890,"b":[1.50,"\\u0041 "]}');
});
