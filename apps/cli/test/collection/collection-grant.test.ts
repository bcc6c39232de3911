import { collectionPrefix, prefixEnd } from '@flotilla/region';
import { expect, test } from 'vitest';
import { grantedEntriesOf, splitGrantedEntries } from '../../src/account/collection-grant.ts';
import { keysText } from '../../src/account/granted-keys.ts';

const first = Buffer.from(collectionPrefix('orders'));
const behind = Buffer.from(prefixEnd(first));
const stored = (key: string): Buffer => Buffer.concat([first, Buffer.from(key)]);

test.each([
  { options: {}, range: [first, behind], text: 'all keys' },
  { options: { all: true }, range: [first, behind], text: 'all keys' },
  { options: { key: 'a' }, range: [stored('a'), Buffer.alloc(0)], text: 'a' },
  { options: { prefix: 'a' }, range: [stored('a'), stored('b')], text: 'a…' },
  { options: { from: 'a' }, range: [stored('a'), behind], text: 'a –' },
  { options: { to: 'k' }, range: [first, stored('k')], text: '– k' },
  { options: { from: 'a', to: 'k' }, range: [stored('a'), stored('k')], text: 'a – k' },
])('a grant of $options stays within its collection, and is shown as $text', ({ options, range, text }) => {
  const granted = grantedEntriesOf('orders', options);
  expect([Buffer.from(granted.key), Buffer.from(granted.rangeEnd)]).toEqual(range);
  const inside = splitGrantedEntries(granted);
  expect([inside?.name, inside && keysText(inside.keys)]).toEqual(['orders', text]);
});

test('a range over several collections is not shown as one of them', () => {
  expect(splitGrantedEntries({ key: first, rangeEnd: collectionPrefix('parts') })).toBeUndefined();
});
