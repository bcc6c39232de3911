import { expect, test } from 'vitest';
import { resolveStorageNodeConfig } from '../src/config.ts';
import { retentionOf } from '../src/history-retention.ts';

test.each([
  [undefined, '5m', { retainedRevisions: 1, retainedMs: 300_000 }],
  ['periodic', '1h30m0.5s', { retainedRevisions: 1, retainedMs: 5_400_500 }],
  ['periodic', '250ms', { retainedRevisions: 1, retainedMs: 250 }],
  ['periodic', '2', { retainedRevisions: 1, retainedMs: 7_200_000 }],
  ['periodic', '0', { retainedRevisions: 0 }],
  ['revision', '1000', { retainedRevisions: 1_000, retainedMs: 0 }],
  ['revision', '0', { retainedRevisions: 0 }],
] as const)('mode %s with retention %s means what it means to etcd', (mode, retention, expected) => {
  const config = resolveStorageNodeConfig({ etcdAutoCompactionMode: mode, etcdAutoCompactionRetention: retention });
  expect(retentionOf(config)).toMatchObject(expected);
});

test.each([
  ['periodic', '5 m', 'a duration such as 30m'],
  ['periodic', '1d', 'a duration such as 30m'],
  ['periodic', '-1', 'a duration such as 30m'],
  ['periodic', '1h5', 'a duration such as 30m'],
  ['periodic', '', 'a duration such as 30m'],
  ['revision', '5m', 'a number of revisions'],
])('mode %s refuses retention "%s"', (mode, retention, words) => {
  expect(() =>
    resolveStorageNodeConfig({ etcdAutoCompactionMode: mode, etcdAutoCompactionRetention: retention }),
  ).toThrow(words);
});
