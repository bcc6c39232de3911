import { expect, test } from 'vitest';
import { isValueRecord, isVersionRecord } from '../../src/config-center/record-shape.ts';

const time = '2024-02-29T23:59:59.123Z';
const times = { createTime: time, updateTime: time };

test.for([
  { value: '', author: 'a', comment: 'b', metadata: { c: 'd' }, unknown: 1 },
  { packed: 'YQ==', createTime: '2024-01-01T00:00:00Z' },
  { sealed: { keyId: 'k', iv: 'i', data: 'd' } },
])('%j is a value', (fields) => {
  expect(isValueRecord({ ...times, ...fields })).toBe(true);
});

test.for([
  {},
  { value: 1 },
  { value: 'a', packed: 'YQ==' },
  { packed: 'YQ=' },
  { packed: 'Y=Q=' },
  { sealed: { keyId: 'k' } },
  { value: 'a', author: null },
  { value: 'a', metadata: null },
  { value: 'a', metadata: ['b'] },
  { value: 'a', metadata: { b: 1 } },
  { value: 'a', createTime: '2023-02-29T00:00:00Z' },
  { value: 'a', createTime: '2024-01-01T24:00:00Z' },
  { value: 'a', updateTime: '2024-01-01T00:00:00+01:00' },
])('%j is no value', (fields) => {
  expect(isValueRecord({ ...times, ...fields })).toBe(false);
});

test('a version has a value unless it is a deletion', () => {
  const types = ['create', 'update', 'delete', 'other'];
  expect(types.filter((type) => isVersionRecord({ type, time, value: 'a' }))).toEqual(['create', 'update']);
  expect(types.filter((type) => isVersionRecord({ type, time }))).toEqual(['delete']);
  expect([null, [], 'a', { type: 'delete' }].filter(isVersionRecord)).toEqual([]);
});
