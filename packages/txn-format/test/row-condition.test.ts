import { expect, test } from 'vitest';
import type { StoredIndex } from '../src/indexes/index-catalog.ts';
import { IndexRows } from '../src/indexes/index-rows.ts';
import { rowConditionOf } from '../src/rows/row-condition.ts';

test('rows decide nothing where they may hold something else than a condition sees', () => {
  const decides = (path: string, more: Partial<StoredIndex>, format: 3 | 5 = 5) => {
    const index = { id: '1', name: 'one', on: ['owner', path], unique: false, ...more } as StoredIndex;
    return rowConditionOf(new IndexRows('notes', index, format), { op: 'oneOf', path, fields: [null] })?.where;
  };
  expect(decides('tags', {})).toEqual({ op: 'oneOf', path: '1', fields: [null] });
  expect(decides('tags', {}, 3)).toBeUndefined();
  expect(decides('tags', { arrayFields: [1] })).toBeUndefined();
  expect(decides('tags.length', {})).toBeUndefined();
});
