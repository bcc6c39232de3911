import { expect, test } from 'vitest';
import { completedSettings, orderOf, settingsOf } from '../src/archive-order.ts';

const url = 's3://bucket/shop';
const stored = { url, keepMs: 90_000, keyFile: '/etc/archive.key', intervalMs: 5_000, answersKnocks: true };

test('a start changes only the settings that it names, and takes none from another archive', () => {
  const order = orderOf(stored, 7);
  expect(completedSettings({ url }, order)).toEqual(stored);
  expect(completedSettings({ url, keepMs: 1_000 }, order)).toEqual({ ...stored, keepMs: 1_000 });
  expect(completedSettings({ url: '/other' }, order)).toEqual({ url: '/other' });
});

test('an order without a known keep lets an earlier release remove nothing', () => {
  const order = orderOf({ url }, 7);
  expect(order.keepMs).toBeGreaterThan(Date.now());
  expect(settingsOf(order).keepMs).toBeUndefined();
});
