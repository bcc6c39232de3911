import { expect, test } from 'vitest';
import { labelOfBeginning, write } from '../pages/byte-text.ts';

test('indents JSON as JavaScript does', () => {
  const value = { a: [1, {}, [], { 'b": ,{': ' \\' }], c: null };
  expect(write(Buffer.from(JSON.stringify(value)), 'json')).toBe(JSON.stringify(value, undefined, 2));
});

test('keeps the numbers of JSON and the order of its fields', () => {
  const json = '{"2":1.0,"1":-0,"price":123456789.123456789123}';
  expect(write(Buffer.from(json), 'json').replace(/\s/g, '')).toBe(json);
});

test('refuses to show binary data as text', () => {
  expect(() => write(Uint8Array.of(0, 255), 'text')).toThrow('only be shown as hex');
});

test('shows text as text when it is cut within a character', () => {
  expect(labelOfBeginning(Buffer.from('船船船').subarray(0, 8))).toBe('船船…');
  expect(labelOfBeginning(Uint8Array.of(255, 1, 2, 3))).toBe('0xff010203…');
});
