import { expect, test } from 'vitest';
import { RepeatedKeys } from '../../src/load/repeated-keys.ts';

function noticeOf(repeated: RepeatedKeys, keys: string): string | undefined {
  for (const [at, key] of [...keys].entries()) repeated.note(key, at + 1);
  return repeated.notice;
}

test('the count is a lower bound when keys were not remembered', () => {
  const notice = '1 record has replaced an earlier one with the same key; see line 3';
  expect(noticeOf(new RepeatedKeys(true), 'abac')).toBe(notice);
  expect(noticeOf(new RepeatedKeys(true, 1), 'abab')).toBe(`at least ${notice}`);
  expect(noticeOf(new RepeatedKeys(false), 'abac')).toBe(`at least ${notice}`);
});
