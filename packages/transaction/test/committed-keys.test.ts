import { expect, test } from 'vitest';
import { CommittedKeys } from '../src/store/committed-keys.ts';

const reign = { regionId: 2, term: 6, version: 1 };
const at = (commit: bigint) => ({ commit, rollback: 0n });

test('a commit is known only in the region, term and version in which it was made', () => {
  const keys = new CommittedKeys();
  keys.note('a', reign, at(5n));
  expect(keys.get('a', reign)).toMatchObject(at(5n));
  for (const field of Object.keys(reign)) expect(keys.get('a', { ...reign, [field]: 9 })).toBeUndefined();
});

test('the older generation never brings a former commit back, and goes in the end', () => {
  const keys = new CommittedKeys(2);
  for (const name of ['a', 'b', 'c']) keys.note(name, reign, at(5n));
  expect(keys.get('b', reign)).toMatchObject(at(5n));
  keys.note('a', reign, at(7n));
  expect(keys.get('a', reign)).toMatchObject(at(7n));
  keys.forget('a');
  expect(keys.get('a', reign)).toBeUndefined();
  keys.note('d', reign, at(8n));
  expect([keys.get('a', reign), keys.get('b', reign)]).toEqual([undefined, undefined]);
});
