import { etcdserverpb, mvccpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { fromJson, toJson } from '../src/front/json-message.ts';
import { parseJsonValues } from '../src/front/parse-json.ts';

const { TxnRequest, RangeResponse, Compare, PutRequest } = etcdserverpb;

test('leaves out what has its default, and writes large numbers as text', () => {
  const kv = mvccpb.KeyValue.create({ key: Buffer.from('a'), modRevision: 12n, lease: 2n ** 62n });
  const message = RangeResponse.create({ kvs: [kv], count: 1n, more: false });
  expect(toJson(RangeResponse, message)).toEqual({
    kvs: [{ key: 'YQ==', mod_revision: '12', lease: '4611686018427387904' }],
    count: '1',
  });
  expect(toJson(etcdserverpb.HashKVResponse, etcdserverpb.HashKVResponse.create({ hash: 7 }))).toEqual({ hash: 7 });
});

test('takes both spellings of names, numbers as they come, enums by name, and passes over what it does not know', () => {
  const json = {
    compare: [{ key: 'YQ==', target: 'CREATE', create_revision: 0, result: 3 }],
    success: [{ requestPut: { key: 'YQ', value: null } }, { request_range: { key: 'YQ==', limit: '5' } }],
    nonsense: {},
  };
  const { compare, success } = fromJson(TxnRequest, json);
  // A comparison with 0 is one: the field is there.
  expect(compare).toEqual([Compare.create({ key: Buffer.from('a'), target: 1, createRevision: 0n, result: 3 })]);
  expect(success[0]?.requestPut).toEqual(PutRequest.create({ key: Buffer.from('a') }));
  expect(success[1]?.requestRange?.limit).toBe(5n);
});

test.each([
  ['text for a message', 'text'],
  ['a list for a message', []],
  ['no base64', { key: '*' }],
  ['base64 of an impossible length', { key: 'YWJjZ' }],
  ['a number for bytes', { key: 1 }],
  ['a fraction', { lease: 1.5 }],
  ['a number that is too large', { lease: '9223372036854775808' }],
  ['text for a truth value', { prev_kv: 'true' }],
])('refuses %s', (_name, json) => {
  expect(() => fromJson(PutRequest, json)).toThrow(expect.objectContaining({ name: 'JsonMessageError' }));
});

test('keeps large numbers exact that come without quotes, and text as it is', () => {
  const text = '{"lease": 7587862094932283842, "key": "1234567890123456789 \\" 1234567890123456789", "n": -12}';
  expect(parseJsonValues(text)[0]).toEqual({
    lease: '7587862094932283842',
    key: '1234567890123456789 " 1234567890123456789',
    n: -12,
  });
});

test('reads values that follow each other, and leaves fractions alone', () => {
  expect(parseJsonValues('{"a":0.30000000000000004}\n{"b":["}",12345678901234567e3]} ')).toEqual([
    { a: 0.30000000000000004 },
    { b: ['}', 1.2345678901234567e19] },
  ]);
});

test.each([
  ['a string of 4 MiB that never ends', `1234567890123456"${'\\"'.repeat(2 ** 21)}`],
  ['deep nesting', `${'['.repeat(4_000)}${']'.repeat(4_000)}`],
  ['a million messages', '{}'.repeat(1_000_000)],
  ['a brace too many', '{}}'],
])('refuses %s', (_name, text) => {
  expect(() => parseJsonValues(text)).toThrow(SyntaxError);
});

test.each(['{1234567890123456789:1}', '{"a":0123456789012345678}', '{"a":"\\"'])('%s is no JSON', (text) => {
  expect(() => parseJsonValues(text)).toThrow(SyntaxError);
});
