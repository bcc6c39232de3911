import { expect, test } from 'vitest';
import { parseOperation } from '../../src/transaction/operation-line.ts';

const bytes = (text: string): Buffer => Buffer.from(text);

test.each([
  ['put a b', { type: 'put', key: bytes('a'), value: bytes('b') }],
  ['put  a   some words ', { type: 'put', key: bytes('a'), value: bytes('some words') }],
  ['put "a key" "two\\nlines"', { type: 'put', key: bytes('a key'), value: bytes('two\nlines') }],
  ['put a ""', { type: 'put', key: bytes('a'), value: bytes('') }],
  ['delete a', { type: 'delete', key: bytes('a') }],
  ['get a', { type: 'get', key: bytes('a') }],
  ['expect a', { type: 'expect', key: bytes('a'), value: undefined }],
  ['expect a 1', { type: 'expect', key: bytes('a'), value: bytes('1') }],
])('%s', (line, operation) => {
  expect(parseOperation(line, 'utf8')).toEqual({ type: 'operation', operation });
});

test.each([
  'put',
  'put a',
  'get',
  'get a b',
  'delete a b',
  'set a b',
  'put "a b',
  'put "a"b c',
  'put a "b',
  'put "" b',
])('%s is no operation', (line) => {
  expect(parseOperation(line, 'utf8')).toMatchObject({ type: 'malformed' });
});

test('comments and empty lines say nothing, and other encodings are read', () => {
  for (const line of ['', '  ', '# put a b']) expect(parseOperation(line, 'utf8')).toEqual({ type: 'empty' });
  const operation = { type: 'put', key: Buffer.of(0xff), value: Buffer.of(0) };
  expect(parseOperation('put ff 00', 'hex')).toEqual({ type: 'operation', operation });
  expect(parseOperation('put zz 00', 'hex')).toMatchObject({ type: 'malformed' });
});
