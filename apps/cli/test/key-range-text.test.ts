import { collectionPrefix, fenceKey, indexRowsPrefix } from '@flotilla/region';
import { describeStep } from '@flotilla/scheduler-client';
import { clusterKeyOf, encodeTuple } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { clusterKeyText, keyRangeText, withUserKeys } from '../src/key-range-text.ts';
import { terminalKeys } from '../src/terminal-key.ts';

test('a bound inside a collection is shown with its name', () => {
  const startKey = clusterKeyOf(Buffer.from('alice'));
  const endKey = clusterKeyOf(Buffer.concat([collectionPrefix('orders'), Buffer.from('1042')]));
  expect(keyRangeText({ startKey, endKey })).toBe('txn alice – orders/1042');
});

const entry = (key: Uint8Array) => clusterKeyOf(Buffer.concat([collectionPrefix('scores'), key]));
const tuple = (...parts: unknown[]) => encodeTuple('key', parts);

test.each([
  [entry(tuple('eu', 7)), 'scores/["eu", 7]'],
  [entry(tuple(-12n, true, Uint8Array.of(0))), 'scores/[-12n, true, 0x00]'],
  [entry(tuple('\u009b\u202e')), 'scores/["\\u009b\\u202e"]'],
  [entry(Uint8Array.of(0xff, 1)), 'scores/0xff01'],
  [entry(Buffer.from('\x02no end')), 'scores/0x026e6f20656e64'],
  [clusterKeyOf(Buffer.concat([indexRowsPrefix('scores'), Uint8Array.of(0, 1)])), 'scores (indexes)'],
  [clusterKeyOf(fenceKey('nightly')), 'nightly (fence)'],
])('a bound, a hot key and the key of a split are shown as their user wrote them, %#', (key, text) => {
  expect(keyRangeText({ startKey: key, endKey: new Uint8Array(0) })).toBe(`txn ${text} – ∞`);
  expect(clusterKeyText(key)).toBe(text);
  const keys = [Buffer.from('rred'), Buffer.from('rzä b'), key];
  const description = `${describeStep({ type: 'splitRegion', keys, version: 1 })}, then remove`;
  expect(withUserKeys(description)).toBe(`split at red, zä b, txn ${text}, then remove`);
  expect(withUserKeys(`the load lies at 0x${Buffer.from(key).toString('hex')}`)).toBe(`the load lies at txn ${text}`);
});

test('a terminal gets tuples and digits where a pipe gets bytes', async () => {
  const keys = [tuple('eu', 7), Uint8Array.of(0xff), Buffer.from('a\tä')];
  expect(keys.map(await terminalKeys(true))).toEqual(['["eu", 7]', '0xff', 'a\\tä']);
});
